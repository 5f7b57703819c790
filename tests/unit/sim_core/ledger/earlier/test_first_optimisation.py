from quorumlab.sim_core.ledger.earlier.result_files import keep_first_optimisation


def test_only_the_search_report_of_the_first_release_is_kept(tmp_path):
    path, first = tmp_path / "optimisation.json", '{"goals": [], "importances": {}}'
    for text in ('{"metric": "f1"}', first, '{"metric": "f1"}'):
        path.write_text(text)
        keep_first_optimisation(tmp_path)
    assert (tmp_path / "optimisation-0.1.json").read_text() == first
