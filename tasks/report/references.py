"""The publications on which our methods are based, keyed by their in-text citation."""

REFERENCES = {
    "Akiba et al. 2019": "Akiba T, Sano S, Yanase T, Ohta T, Koyama M (2019). Optuna: a next-generation hyperparameter optimization framework. Proceedings of KDD 2019, 2623-2631.",
    "Beaumont et al. 2002": "Beaumont MA, Zhang W, Balding DJ (2002). Approximate Bayesian computation in population genetics. Genetics 162, 2025-2035.",
    "Campolongo et al. 2007": "Campolongo F, Cariboni J, Saltelli A (2007). An effective screening design for sensitivity analysis of large models. Environmental Modelling & Software 22, 1509-1518.",
    "Cornuet et al. 2012": "Cornuet JM, Marin JM, Mira A, Robert CP (2012). Adaptive multiple importance sampling. Scandinavian Journal of Statistics 39, 798-812.",
    "Hall 1992": "Hall P (1992). On the removal of skewness by transformation. Journal of the Royal Statistical Society B 54, 221-228.",
    "Holm 1979": "Holm S (1979). A simple sequentially rejective multiple test procedure. Scandinavian Journal of Statistics 6, 65-70.",
    "Kim and Nelson 2001": "Kim SH, Nelson BL (2001). A fully sequential procedure for indifference-zone selection in simulation. ACM Transactions on Modeling and Computer Simulation 11, 251-273.",
    "McKay et al. 1979": "McKay MD, Beckman RJ, Conover WJ (1979). A comparison of three methods for selecting values of input variables in the analysis of output from a computer code. Technometrics 21, 239-245.",
    "Morris 1991": "Morris MD (1991). Factorial sampling plans for preliminary computational experiments. Technometrics 33, 161-174.",
    "Nelson et al. 2001": "Nelson BL, Swann J, Goldsman D, Song W (2001). Simple procedures for selecting the best simulated system when the number of alternatives is large. Operations Research 49, 950-963.",
    "Saltelli et al. 2010": "Saltelli A, Annoni P, Azzini I, Campolongo F, Ratto M, Tarantola S (2010). Variance based sensitivity analysis of model output. Design and estimator for the total sensitivity index. Computer Physics Communications 181, 259-270.",
    "Strong et al. 2014": "Strong M, Oakley JE, Brennan A (2014). Estimating multiparameter partial expected value of perfect information from a probabilistic sensitivity analysis sample: a nonparametric regression approach. Medical Decision Making 34, 311-326.",
}
