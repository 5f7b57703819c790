"""Generated models, run by hand and through quorumlab: the numbers must agree, and no file may be harmed.

    make oracle MODELS=2000 SEED=1

A seed gives a case (`cases`): a model (`sources`) made of `parts`, the file with its parameters
(`holders`), its project (`projects`), and what the user does with it (`stories`). `judging` compares
what `through_quorumlab` leaves with what `by_hand` leaves. It knows only what a user can see.
Every fourth seed also has a study of `interventions`, every fifth a model with `nested_seeds`, every
fifth one with `fixed_seeds` in its code, and every fifth one with `views` of arrays. Every seventh has `leftovers`, which must neither reach the next
run nor be lost by a checkpoint. They get `isolation=reimport`, unless the option `--isolation` gives
another setting to them and to the stories. Every tenth has `returned_arrays`.
Models with Numba are drawn only with `--only compiled`.
"""
