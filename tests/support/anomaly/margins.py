"""What it means that the agents agree with the engine. This was fixed before either was run.

A measure agrees if two one-sided Welch tests (Schuirmann 1987) put the difference of its means
within its margin. While a test is undecided, the replicates grow to the next number in `LOOKS`.
"""

MARGINS = {
    "recall": (0.02, 0.0),
    "benign_blocked_share": (0.005, 0.15),
    "confirmations": (0.25, 0.10),
    "messages_sent": (0.0, 0.10),
}
"""An absolute margin, and a share of the engine's mean. The larger one holds."""
LOOKS = (50, 200, 800, 3200)
ALPHA = 0.05 / len(LOOKS)
STEPS = 30

COMMON = {"nodes": 16, "liars": 0.0, "attack_start": 5, "features": 8, "intensity": 1.5}
SETTINGS = {
    "honest": {},
    "strong attack": {"features": 2, "intensity": 3.0, "node_share": 1.0},
    "flippers": {"liars": 0.25, "adversary": "flipper", "activation": "random"},
    "flippers in committees": {"liars": 0.4, "adversary": "flipper", "committee": 4},
    "few colluders": {"liars": 0.25, "activation": "priority"},
    "most collude": {"liars": 0.6},
    "colluders in committees": {"liars": 0.4, "committee": 3, "activation": "random"},
    "flood": {"nodes": 25, "dissemination": "flood"},
    "flood with walkers": {"nodes": 20, "dissemination": "flood", "walk_rate": 0.5},
    "flood with everything": {
        "nodes": 27,
        "dissemination": "flood",
        "walk_rate": 0.2,
        "liars": 0.3,
        "committee": 5,
        "activation": "priority",
    },
}
"""Arguments of `AnomalyModel`, beside `COMMON`."""
