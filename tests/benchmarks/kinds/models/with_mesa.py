import mesa


class Voter(mesa.Agent):
    def step(self):
        self.opinion = self.random.choice(self.model.voters).opinion


class Town(mesa.Model):
    def __init__(self, work=10, rng=None):
        super().__init__(rng=rng)
        self.voters = list(Voter.create_agents(self, 60 * work))
        for voter in self.voters:
            voter.opinion = self.random.randrange(2)
        self.datacollector = mesa.DataCollector({"yes": lambda m: sum(m.agents.get("opinion"))})

    def step(self):
        self.agents.shuffle_do("step")
        self.datacollector.collect(self)


def run(work=10, seed=0):
    town = Town(work, seed)
    for _ in range(20):
        town.step()
    return town.datacollector.get_model_vars_dataframe().to_dict("list")
