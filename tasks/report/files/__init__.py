"""The folder of an experiment, and its files for other programs.

result_folder  tells quorumlab's files from the user's
generated      records what the files were made of
json_files     JSON files with an entry for every run
data_sets      the tables of the runs, as Parquet data sets
run_outputs    the files that the runs have written
"""
