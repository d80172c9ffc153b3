troupe_test(test_cli LABELS unit SOURCES test_cli.c ../../sdk/c/fake_node.c
  LIBS troupe_cli_parts troupe_proto Threads::Threads)
# How the troupe command shows a cluster, and how it judges one.
foreach(name test_cli_layout test_cli_judge test_cli_many_nodes test_cli_ops_layout)
  troupe_test(${name} LABELS unit SOURCES ${name}.c cli_fixture.c LIBS troupe_cli_parts troupe_proto)
endforeach()
troupe_test(test_cli_new_kind LABELS unit SOURCES test_cli_new_kind.c LIBS troupe_cli_parts)
troupe_test(test_cli_dev_files LABELS unit SOURCES test_cli_dev_files.c LIBS troupe_cli_parts)
troupe_test(test_cli_explain LABELS unit SOURCES test_cli_explain.c LIBS troupe_cli_parts)
troupe_test(test_cli_types LABELS unit SOURCES test_cli_types.c LIBS troupe_cli_parts)
troupe_test(test_cli_terminal LABELS unit SOURCES test_cli_terminal.c LIBS troupe_cli_parts)
troupe_test(test_cli_report_scrub LABELS unit SOURCES test_cli_report_scrub.c LIBS troupe_cli_parts)
troupe_test(test_cli_transaction LABELS unit SOURCES test_cli_transaction.c LIBS troupe_cli_parts)
troupe_test(test_cli_width LABELS unit SOURCES test_cli_width.c LIBS troupe_cli_parts)
