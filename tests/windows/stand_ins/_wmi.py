"""Answer what `platform` asks about Windows, since the real `_wmi` fails under Wine 8.

Without this module, `platform` starts a program. A run that calls it would then depend on the whole
project, and no test could notice a file that quorumlab has missed.
"""

ANSWERS = {
    "Version": "10.0.19045",
    "ProductType": "1",
    "BuildType": "Multiprocessor Free",
    "ServicePackMajorVersion": "0",
    "ServicePackMinorVersion": "0",
    "Architecture": "9",
    "Manufacturer": "GenuineIntel",
    "Caption": "Intel64 Family 6",
}


def exec_query(_query):
    return "\0".join(f"{key}={value}" for key, value in ANSWERS.items())
