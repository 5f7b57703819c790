"""The unit tests that do not apply to Windows. `make test-windows` runs all others, with this plug-in."""

import pytest

FILES = {
    "architecture/test_dependencies.py": "the packages of Linux",
    "docs/test_commands.py": "the tools of the manual",
    "docs/test_reference.py": "the tools of the manual",
    "flows/cli/commands/test_job.py": "SLURM",
    "flows/services/test_worker_folder.py": "modes of files",
    "flows/test_situations.py": "fcntl",
    "tasks/report/files/test_result_folder.py": "SIGKILL",
    "sim_core/system/folders/test_temporary.py": "fcntl",
    "sim_core/system/machine/test_operating_system.py": "resource",
    "sim_core/versions/private_copy/test_checkout.py": "symbolic links",
    "tasks/executors/test_processors.py": "Ray",
    "tasks/executors/test_ray_capacity.py": "Ray",
    "tasks/executors/test_ray_settings.py": "Ray",
}
TESTS = {
    "test_content_is_on_disk_before_the_file_gets_its_name": "/proc",
    "test_each_further_run_takes_little_memory_and_the_same_work": "Linux, where its limit was measured",
    "test_flow_uses_the_server_that_is_up_whatever_was_imported_and_the_clock_says": "/proc",
    "test_limits_of_a_job_are_found_in_its_own_control_group": "control groups",
    "test_of_larger_files_rows_are_taken_evenly": "line ends of one byte",
    "test_only_auto_has_a_minimum_size_by_default": "Ray",
    "test_paths_lead_into_the_copy_on_another_host": "a cluster",
    "test_paths_without_a_regular_file_are_refused": "named pipes",
    "test_ray_is_started_from_a_number_of_nodes_on": "Ray",
    "test_reader_sees_the_old_content_or_the_new_one": "modes of files",
    "test_terminal_forgets_the_runs_that_have_ended": "Linux, where its limit was measured",
    "test_without_a_token_nothing_is_asked": "Ray",
    "test_writing_creates_the_folder_and_closes_all_files": "a count of descriptors",
}


def pytest_ignore_collect(collection_path):
    """Most of these files cannot even be imported."""
    return collection_path.as_posix().partition("tests/unit/")[2] in FILES or None


def pytest_collection_modifyitems(items):
    for item in items:
        if need := TESTS.get(getattr(item, "originalname", "")):
            item.add_marker(pytest.mark.skip(reason=f"needs {need}"))
