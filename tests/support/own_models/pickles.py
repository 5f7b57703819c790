"""The worker's pickles, in memory."""

import io

from quorumlab.sim_core.model_process.checkpoints import pickling


def dumps(value, *arguments, **options):
    file = io.BytesIO()
    pickling.dump(value, file, *arguments, **options)
    return file.getvalue()


def loads(content):
    return pickling.load(io.BufferedReader(io.BytesIO(content)))
