"""Let the runs of a user's model start from a warm-up that another run has stored.

Runs that differ only in their intervention are identical until the earlier intervention. With

    intervention.step=400 intervention.tax=0,0.01,0.05 simulation.steps=500

a seed has three runs, whose first 400 steps are the same. These steps are the *warm-up*. A round with
such runs has three phases, and each begins when the one before has ended (`phases`):

1. For each seed, one run is the *leader*. It simulates all 500 steps, and stores a checkpoint before
   step 400.
2. The *check* repeats one leader, the *witness*, from that checkpoint, and compares the results
   (`check`). The workspace keeps the verdict (`trust`).
3. The other runs are the *followers*. Each gets a copy of its leader's first 400 steps, and resumes
   from the leader's checkpoint (`stored`). If the check has not confirmed the warm-up, they start at
   step 0, with a warning that gives the reason.

The check comes before the followers, so a wrong result is never stored, shown, reused by another
command, or shown to the user.

A follower is a complete run, which can be verified, extended and deleted by itself. Only the leader
stores the warm-up's checkpoint, since a copy for each policy would multiply the disk space. A follower
that is killed starts from that checkpoint again, and so does a policy that is added later.

The check of a warm-up comes before its followers, and repeats a leader from the checkpoint. A check
afterwards would have to take back stored results. A leader has been simulated
from step 0 anyway, so the comparison costs no further warm-up. Whether its policy has an effect is
tried without the intervention, since a faulty copy can make different policies look alike.
"""
