"""A model of AgentPy, and the part of AgentPy 0.1.5 that it needs, for tests that install nothing."""

GROWTH = """
    import agentpy

    class Growth(agentpy.Model):
        def setup(self): self.size = 0
        def step(self): self.size += self.p.get("gain", 1)
        def end(self): self.report("size", self.size)
"""
"""After `n` steps, `size` is `n * gain`."""
LIBRARY = {
    "agentpy/__init__.py": "from .model import Model\n",
    "agentpy/model.py": """
        class Model:
            def __init__(self, parameters=None):
                self.p = dict(parameters or {})
                self.t = 0
                self.running = False
                self.type = type(self).__name__
                self.reporters = {}
                self._logs = {}

            def report(self, name, value):
                self.reporters[name] = value

            def sim_setup(self):
                self._steps = self.p.get("steps", float("nan"))
                self.running = True
                self.setup()
                if self.t >= self._steps:
                    self.running = False

            def sim_step(self):
                self.t += 1
                self.step()
                if self.t >= self._steps:
                    self.running = False

            def run(self, display=True):
                self.sim_setup()
                while self.running:
                    self.sim_step()
                self.end()
    """,
}
