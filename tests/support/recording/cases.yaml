# A case is a project with `files`, in which the `steps` are executed. A step is a `command`, a
# `script` or a list of `cells`. It may first `write` files, and may expect an `exit` code.
# `show` lists further views of each experiment's `Results`, besides `VIEWS` of steps.py.
models:
  - &shop
    shop.py: |
      import random


      def shop(tills=2, load=0.5, rule="fifo", seed=0):
          noise = random.Random(f"{seed} {tills} {load} {rule}")
          shared = random.Random(seed).gauss(0, 1)
          wait = 20 * load / tills + (rule != "fifo") * load * 4 + shared + noise.gauss(0, 0.3)
          return {"wait": wait, "cost": 10 * tills + noise.random(), "late": wait > 5}
  - &flu
    flu.py: |
      import random


      class Flu:
          def __init__(self, beta=0.9, gamma=0.3, size=200, seed=0):
              self.beta, self.gamma, self.size = beta, gamma, size
              self.random = random.Random(seed)
              self.ill, self.recovered = 10, 0

          def step(self):
              healthy = self.size - self.ill - self.recovered
              risk = self.beta * self.ill / self.size
              caught = sum(self.random.random() < risk for _ in range(healthy))
              cured = sum(self.random.random() < self.gamma for _ in range(self.ill))
              self.ill += caught - cured
              self.recovered += cured

          def metrics(self):
              return {"ill": self.ill, "recovered": self.recovered}
  - &echo
    echo.py: |
      import random
      import zlib


      def echo(value=None, other=None, rates={"a": 1, "b.c": 2}, sizes=(1, 2), seed=0):
          given = repr((value, other, rates, sizes))
          return {"hash": zlib.crc32(given.encode()) % 1000 + random.Random(seed).random()}
  - &results
    results.csv: |
      optimiser,rate,seed,accuracy
      sgd,0.1,1,0.81
      sgd,0.1,2,0.84
      sgd,0.1,3,0.79
      sgd,0.01,1,0.71
      sgd,0.01,2,0.75
      sgd,0.01,3,0.72
      adam,0.1,1,0.88
      adam,0.1,2,0.90
      adam,0.1,3,0.87
      adam,0.01,1,0.89
      adam,0.01,2,0.93
      adam,0.01,3,0.91

cases:
  # Kinds of models
  function:
    groups: [engine]
    files: *shop
    steps:
      - run --model shop.py:shop experiment.replicates=4 output.tables=true
      - status
  class:
    groups: [engine, frame]
    files: *flu
    steps:
      - run -m --model flu.py:Flu parameters.beta=0.6,1.2 simulation.steps=10 experiment.replicates=4 experiment.name=e output.tables=true
      - compare e --csv out.csv --json out.json
      - export e exported
    show: [compare(), 'bands("ill")', 'percentiles(50, 90)']
  mesa:
    groups: [frame]
    files:
      town.py: |
        import mesa


        class Town(mesa.Model):
            def __init__(self, rent=1, rng=None):
                super().__init__(rng=rng)
                self.rent = rent
                for role in ("owner", "tenant"):
                    mesa.Agent.create_agents(self, 2).set("role", role).set("cash", 100)
                total = {"total": lambda model: sum(model.agents.get("cash"))}
                self.datacollector = mesa.DataCollector(total, {"role": "role", "cash": "cash"})

            def step(self):
                for agent in self.agents:
                    agent.cash += self.rng.normal(5, 1) + self.rent * (agent.role == "owner")
                self.datacollector.collect(self)
    steps:
      - run -m --model town.py:Town parameters.rent=1,3 simulation.steps=3 experiment.replicates=3 collect.every=1 experiment.name=e
      - compare e --metric cash.mean:higher --group role
    show: [agents]
  script_constants:
    groups: [compose]
    files:
      clinic.py: |
        import random

        MINUTES = 8.0
        SEED = 1

        random.seed(SEED)
        waits = [MINUTES * random.random() for _ in range(5)]
        late = sum(waits)
    steps:
      - run -m --model clinic.py parameters.MINUTES=8,6 'collect.attributes=[late,waits]' experiment.replicates=3
  parameter_file:
    groups: [compose]
    files:
      ward.json: '{"ward": {"beds": 2}, "seed": 1}'
      ward.py: |
        import json
        import random

        with open("ward.json") as file:
            settings = json.load(file)
        print("free:", settings["ward"]["beds"] * random.Random(settings["seed"]).random())
    steps:
      - run -m --model ward.py parameter_file=ward.json parameters.ward.beds=2,4 experiment.replicates=3
  shell_command:
    groups: [compose]
    files:
      model.sh: |
        echo "size: $(( $1 * 100 + $2 % 17 ))"
    steps:
      - run -m --model 'sh model.sh {n} {seed}' parameters.n=1,2 experiment.replicates=3
  notebook_file:
    groups: [cells]
    files:
      book.ipynb: |
        {"nbformat": 4, "nbformat_minor": 4, "metadata": {}, "cells": [{"cell_type": "code",
         "metadata": {}, "outputs": [], "execution_count": null, "source":
         "import random\nRATE = 2\nSEED = 0\nprint('gain:', RATE * random.Random(SEED).random())"}]}
    steps:
      - run -m --model book.ipynb parameters.RATE=1,2 experiment.replicates=3
  network:
    groups: [engine]
    steps:
      - run -m simulation.nodes=6 simulation.steps=60 adversary=flipper adversary.share=0,0.4 experiment.replicates=2
  deterministic:
    groups: [inference]
    files:
      line.py: |
        def line(x=1, slope=2):
            return {"y": slope * x * (4 - x)}
    steps:
      - run -m --model line.py:line 'parameters.x=range(0,5)' parameters.slope=1,2
    show: [compare()]
  own_end:
    groups: [frame]
    files:
      fire.py: |
        import random


        class Fire:
            def __init__(self, fuel=3, seed=0):
                self.left, self.running, self.random = fuel, True, random.Random(seed)

            def step(self):
                self.left -= self.random.random()
                self.running = self.left > 0

            def metrics(self):
                return {"left": self.left}
    steps:
      - run -m --model fire.py:Fire parameters.fuel=2,4 experiment.replicates=4 experiment.name=e
      - plot e --x step --y left --color fuel -o out.csv

  # Models from Python
  script_guarded:
    groups: [cells]
    steps:
      - script: |
          import random

          import quorumlab

          RATE = 0.3


          def grow(size=1, seed=0):
              return {"mass": size * (1 + RATE) + random.Random(seed).random()}


          if __name__ == "__main__":
              print(quorumlab.run(*QUICK, model=grow, parameters={"size": [1, 2]}, replicates=3, name="e").answer)
  script_changes_values:
    groups: [cells]
    files:
      rates.py: |
        TAX = 0.1
    steps:
      - script: |
          import random

          import quorumlab
          import rates

          prices = {"bread": 1}


          class Shop:
              def __init__(self, n=1, seed=0):
                  self.n, self.cash, self.random = n, 0.0, random.Random(seed)

              def step(self):
                  self.cash += self.n * prices["bread"] * (1 + rates.TAX) + self.random.random()


          prices["bread"] = 3
          rates.TAX = 0.5
          quorumlab.run(*QUICK, model=Shop, parameters={"n": [1, 2]}, steps=3, replicates=3, name="e")
  cells:
    groups: [cells]
    steps:
      - cells:
          - import random, quorumlab
          - RATE = 2
          - |
            def grow(size=1, seed=0):
                return {"mass": size * RATE + random.Random(seed).random()}
          - first = quorumlab.run(*QUICK, model=grow, parameters={"size":[1, 2]}, replicates=3, name="a")
          - RATE = 5
          - second = quorumlab.run(*QUICK, model=grow, parameters={"size":[1, 2]}, replicates=3, name="b")
          - print(second.compare(first).attrs["sentence"])
  cells_pilot_call:
    groups: [cells]
    steps:
      - cells:
          - import random, quorumlab
          - seen = []
          - |
            def count(n=1, seed=0):
                seen.append(n + random.Random(seed).random())
                return {"total": sum(seen)}
          - count();
          - |
            try:
                quorumlab.run(*QUICK, model=count, replicates=3, name="a")
            except quorumlab.UserError as error:
                print(error)
          - seen = []
          - done = quorumlab.run(*QUICK, model=count, replicates=3, name="b")
  python_values:
    groups: [cells, names]
    files: *echo
    steps:
      - script: |
          import math

          import quorumlab
          from echo import echo

          values = {"value": ["1e3", "a,b", "x=1 (é)", None, math.inf, True], "sizes": [[3, 4]], "rates.a": 5}
          quorumlab.run(*QUICK, model=echo, parameters=values, replicates=2, name="e")
  python_grids:
    groups: [cells, names]
    files: *shop
    steps:
      - script: |
          import pandas as pd

          import quorumlab

          grids = [{"tills": [1, 2], "load": 0.4}, {"tills": 3, "rule": ["fifo", "lifo"]}]
          quorumlab.run(*QUICK, model="shop.py:shop", parameters=grids, replicates=3, name="a")
          rows = pd.DataFrame({"tills": [1, 2], "load": [0.4, None]})
          quorumlab.run(*QUICK, model="shop.py:shop", parameters=rows, outcomes={"both": "wait + cost"}, replicates=3, name="b")

  # Sweeps and studies
  sweep:
    groups: [inference]
    files: *shop
    steps:
      - run -m --model shop.py:shop parameters.tills=1,2,3,4,6 experiment.replicates=6 experiment.name=e
      - compare e --baseline tills-2 --metric wait:lower --metric late --smallest-effect wait=0.5 --alpha 0.1 --percentile 90 --json out.json --csv out.csv
      - compare e --tradeoff cost,wait:lower
    show: [compare(), 'best("wait:lower")']
  grid:
    groups: [inference, names, frame]
    files: *shop
    steps:
      - run -m --model shop.py:shop parameters.tills=1,2,4 'parameters.load=range(0.2,0.9,0.3)' parameters.rule=fifo,lifo experiment.replicates=3 experiment.name=e output.tables=true
      - compare e --where rule=lifo --metric wait:lower
      - plot e --x load --y wait --color tills --facet rule -o out.csv
      - status e
  odd_values:
    groups: [compose, names]
    files: *echo
    steps:
      - >-
        run -m --model echo.py:echo experiment.replicates=2 experiment.name=a
        'parameters.value="Monday (early)","a,b","1",1.50,1e-3,null,inf,true,a_b-c,"é/ü"'
      - >-
        run -m --model echo.py:echo experiment.replicates=2 experiment.name=b
        'parameters.value=[1,2],[],{k:1}' 'parameters.rates."b.c"=3,4' "parameters.other='it\'s'"
  list_entries:
    groups: [compose, names]
    files: *echo
    steps:
      - run -m --model echo.py:echo 'parameters.sizes=[5,5]' parameters.sizes.1=6,7 'parameters.rates={z:1,_replace_:true}' experiment.replicates=2
  derived_values:
    groups: [compose]
    files: *shop
    steps:
      - run -m --model shop.py:shop +q=0.1,0.2,0.4 'parameters.load=${calc:1 - ${q}}' experiment.replicates=3
      - run -m --model shop.py:shop parameters.tills=1,2 'parameters.load=${calc:${parameters.tills} / 4}' --cfg job
  named_points:
    groups: [names, inference]
    files:
      <<: *shop
      conf/study/s.yaml: |
        model: shop.py:shop
        experiment: {question: "Which shop is best?", replicates: 5}
        parameters: {load: 0.8}
        metrics: {wait: {better: lower, unit: min, phrase: "customers wait {} minutes"}}
        points:
          usual: []
          more tills: [parameters.tills=4]
          last_first: [parameters.rule=lifo]
    steps:
      - run +study=s output.tables=true
      - run -m +study=s parameters.load=0.4,0.8
    show: [compare()]
  parts:
    groups: [compose, names]
    files:
      <<: *shop
      conf/study/s.yaml: |
        model: shop.py:shop
        experiment: {replicates: 3}
        points:
          busy: ["parameters.load=0.5,0.9", "parameters.tills=1,2"]
          large: ["parameters.tills=2,4,8"]
          control: [parameters.load=0.1, parameters.rule=lifo]
    steps:
      - run +study=s
  scenarios:
    groups: [names]
    files:
      <<: *shop
      conf/study/s.yaml: |
        model: shop.py:shop
        experiment: {name: e, replicates: 3, labels: "{part}-{load}"}
        points:
          usual: ["parameters.load=0.2,0.5,0.8", parameters.tills=1]
          new: ["parameters.load=0.2,0.5,0.8", parameters.tills=3, parameters.rule=lifo]
    steps:
      - run +study=s
      - plot e --x load --y wait --color part -o out.csv
  table_of_scenarios:
    groups: [compose, names]
    files:
      <<: *shop
      scenarios.csv: |
        scenario,tills,load,note
        no action,1,,as today
        more tills,3,60 %,
        "busy, small",1,0.9,
    steps:
      - run --model shop.py:shop design=table design.path=scenarios.csv experiment.replicates=4
  config_groups:
    groups: [compose, names]
    files:
      <<: *shop
      conf/config.yaml: "defaults: [quorumlab, _self_]\nexperiment: {replicates: 3}\n"
      conf/model/shop.yaml: "defaults: [external, _self_]\nprogram: shop.py:shop\n"
      conf/day/calm.yaml: "# @package _global_\nparameters: {load: 0.2}\n"
      conf/day/busy.yaml: "# @package _global_\nparameters: {load: 0.9, rule: lifo}\n"
      conf/study/s.yaml: |
        model: shop.py:shop
        hydra: {sweeper: {params: {parameters.tills: "1,2"}}}
    steps:
      - run -m +study=s '+day=glob(*)'
  two_programs:
    groups: [compose]
    files:
      two.py: |
        import os
        import random


        def a(seed=0):
            return {"y": len(os.environ["SOLVER"]) + random.Random(seed).random()}


        def b(seed=0):
            return {"y": 2 * a(seed)["y"]}
    steps:
      - run -m --model two.py:a program=two.py:a,two.py:b +hydra.job.env_set.SOLVER=exact,fast experiment.replicates=2
  several_studies:
    groups: [compose]
    files:
      <<: *shop
      conf/study/a.yaml: "model: shop.py:shop\nexperiment: {name: a, seeds: [3, 17, 42]}\n"
      conf/study/b.yaml: "model: shop.py:shop\nexperiment: {name: b, seeds: [3, 17, 42]}\nparameters: {tills: 4}\n"
    steps:
      - run -m +study=a,b
  refused_overrides:
    groups: [compose]
    files: *shop
    steps:
      - {exit: 2, command: "run --model shop.py:shop parameters.tils=1"}
      - {exit: 2, command: "run --model shop.py:shop parameters.tills=1,2"}
      - {exit: 2, command: "run -m --model shop.py:shop parameters.tills=1,1"}
      - {exit: 2, command: "run --model shop.py:shop 'parameters.rule=Monday (early)'"}
      - {exit: 2, command: "run --model shop.py:shop experiment.replicats=3"}
      - {exit: 2, command: "run --model shop.py:shop 'parameters.rule=${oc.env:HOME}'"}
      - {exit: 2, command: "run -m --model shop.py:shop executor=inline,processes"}
      - {exit: 2, command: "run --model shop.py:shops"}
      - {exit: 2, command: "run +study=none"}

  # Designs and methods
  latin_hypercube:
    groups: [inference]
    files: *shop
    steps:
      - >-
        run --model shop.py:shop design=latin_hypercube design.samples=16 design.seed_per_point=true experiment.replicates=1
        'design.factors={parameters.load: {low: 0.1, high: 0.9, log: true}, parameters.tills: {low: 1, high: 5, integer: true}, parameters.rule: [fifo, lifo]}'
  design_in_a_sweep:
    groups: [compose, names]
    files: *shop
    steps:
      - >-
        run -m --model shop.py:shop parameters.rule=fifo,lifo design=grid design.levels=3 experiment.replicates=2
        'design.factors={parameters.load: {low: 0.1, high: 0.9}}'
  one_at_a_time:
    groups: [names]
    files: *shop
    steps:
      - >-
        run --model shop.py:shop design=one_at_a_time experiment.replicates=3 experiment.name=e
        'design.factors={parameters.load: {low: 0.1, high: 0.9}, parameters.tills: [1, 4]}'
      - sensitivity e --metric wait
  morris:
    groups: [inference]
    files: *shop
    steps:
      - >-
        run --model shop.py:shop design=morris design.samples=4 experiment.replicates=2 experiment.name=e
        'design.factors={parameters.load: {low: 0.1, high: 0.9}, parameters.tills: {low: 1, high: 4}}'
      - sensitivity e --metric wait
    show: [sensitivity]
  saltelli:
    groups: [frame]
    files: *shop
    steps:
      - >-
        run --model shop.py:shop design=saltelli design.samples=8 experiment.replicates=2 experiment.name=e
        'design.factors={parameters.load: {low: 0.1, high: 0.9}, parameters.tills: {low: 1, high: 4}}'
    show: [sensitivity]
  uncertain_inputs:
    groups: [compose, inference]
    files: *flu
    steps:
      - >-
        run -m --model flu.py:Flu parameters.size=100,200 simulation.steps=6 experiment.replicates=16 experiment.name=e
        'uncertainty.factors={parameters.beta: {distribution: lognormal, mean: 1, sd: 0.2}}'
        parameters.beta=1 'parameters.gamma=${calc:${parameters.beta} / 3}'
      - compare e --metric 'max(ill)' --metric 'max(ill)>50' --percentile 75
      - sensitivity e
  until:
    groups: [engine, inference]
    files: *shop
    steps:
      - >-
        run -m --model shop.py:shop parameters.tills=1,2 experiment.replicates=4 experiment.name=a
        'experiment.until={metrics: [wait], half_width: 0.7, maximum: 16}'
      - >-
        run -m --model shop.py:shop parameters.tills=4,5,6 experiment.replicates=4 experiment.name=b
        "experiment.until={best: 'wait:lower', within: 0.3, maximum: 16}"
  search:
    groups: [compose, frame]
    files: *shop
    steps:
      - >-
        optimise --model shop.py:shop experiment.replicates=2 experiment.name=e optimise.trials=8 optimise.batch=4
        "outcomes.total='wait + cost / 5:lower'" optimise.metric=total optimise.confirm=3
        'optimise.factors={parameters.tills: {low: 1, high: 6, integer: true}, parameters.rule: [fifo, lifo]}'
    show: [trials]
  calibration:
    groups: [engine]
    files:
      <<: *flu
      observed.csv: "day,ill\n1,15\n2,23\n3,33\n4,44\n"
    steps:
      - >-
        calibrate --model flu.py:Flu simulation.steps=4 experiment.name=e calibrate.data=observed.csv calibrate.noise=poisson
        calibrate.runs=200 calibrate.batch=100 calibrate.draws=1000 'calibrate.factors={parameters.beta: {low: 0.3, high: 2}}'
    show: [estimates, predictions]
  intervention:
    groups: [engine, names]
    files: *flu
    steps:
      - run -m --model flu.py:Flu simulation.steps=8 intervention.step=4 intervention.beta=0.9,0.4,0 experiment.replicates=3
    show: [compare()]
  intervention_function:
    groups: [engine]
    files:
      <<: *flu
      policies.py: |
        def cure(model, most=5):
            model.ill = min(model.ill, most)
    steps:
      - >-
        run -m --model flu.py:Flu simulation.steps=8 intervention.step=4 intervention.apply=policies.py:cure
        intervention.most=1,20 parameters.beta=0.6,1 experiment.replicates=2 executor=processes executor.num_cpus=2

  # Outcomes, figures and comparisons
  outcomes_and_figures:
    groups: [frame, names]
    files:
      <<: *flu
      conf/study/s.yaml: |
        model: flu.py:Flu
        experiment: {name: e, replicates: 3}
        simulation: {steps: 8}
        output: {time: {unit: day}}
        points:
          grid: ["parameters.beta=0.6,0.9,1.2", "parameters.gamma=0.2,0.4"]
        outcomes: {peak: "max(ill):lower", attack: recovered / size, late: "mean(ill[4:])"}
        titles: {beta: Infection rate, peak: Most cases at once}
        figures:
          peaks: {x: beta, y: peak, color: gamma, errorbar: sd}
    steps:
      - run +study=s output.plots=main output.tables=true
      - plot e --x step --y ill --color beta --where gamma=0.2 -o course.csv
      - plot e --x beta --y 'max(recovered)' --color gamma --kind bar --relative-to beta=0.6 -o bars.csv
      - plot e --x attack --y peak --color gamma -o scatter.csv
    show: [compare(), 'plot(x="beta", y="peak", color="gamma", kind="heatmap").to_dict()']
  failed_runs:
    groups: [frame, engine]
    files:
      odd.py: |
        import random


        def odd(n=1, seed=0):
            luck = random.Random(seed).random()
            if n == 3 and luck < 0.5:
                raise ValueError("too many")
            return {"y": n + luck, "rare": luck if luck > 0.5 else float("nan")}
    steps:
      - {exit: 1, command: "run -m --model odd.py:odd parameters.n=1,2,3 experiment.replicates=6 experiment.name=e"}
    show: [compare()]
  two_experiments:
    groups: [inference, names]
    files: *shop
    steps:
      - run --model shop.py:shop experiment.replicates=5 experiment.name=a
      - run --model shop.py:shop experiment.replicates=4 experiment.name=b parameters.load=0.7 experiment.seed=2
      - compare a b --metric wait --csv out.csv --html out.html
      - {exit: 2, command: compare a b --metric wiat}
      - {exit: 2, command: compare a b --baseline none}
  edit:
    groups: [inference]
    files: *shop
    steps:
      - run -m --model shop.py:shop parameters.tills=1,2 experiment.replicates=4 experiment.name=a
      - command: run -m --model shop.py:shop parameters.tills=1,2 experiment.replicates=4 experiment.name=b
        write:
          shop.py: |
            import random


            def shop(tills=2, seed=0):
                return {"wait": 14 / tills + random.Random(seed).gauss(0, 1), "cost": 10 * tills}
      - compare b --against a --metric wait:lower --json out.json --csv out.csv
  foreign_table:
    groups: [inference, frame, names]
    files: *results
    steps:
      - compare results.csv --point optimiser,rate --seed seed --metric accuracy:higher --json out.json --csv out.csv
      - compare results.csv --point optimiser --seed seed,rate --metric accuracy --baseline sgd
      - plot results.csv --x rate --y accuracy --color optimiser -o figure.csv

  # Stored experiments
  extension:
    groups: [engine]
    files: *flu
    steps:
      - run -m --model flu.py:Flu parameters.beta=0.6,1 simulation.steps=4 experiment.replicates=2 experiment.name=e
      - resume e experiment.replicates=3 simulation.steps=6
      - run -m --model flu.py:Flu parameters.beta=0.6,1,1.4 simulation.steps=6 experiment.replicates=3 experiment.name=e
      - verify
  mlflow:
    groups: [frame]
    files: *shop
    steps:
      - run -m --model shop.py:shop parameters.tills=1,2 experiment.replicates=3 experiment.name=e tracking=mlflow_local
      - compare mlflow:shop --metric wait
