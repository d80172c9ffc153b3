# Workers: programs beside the node that run its kinds.
troupe_script_test(workers SCRIPT workers.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_script_test(reloads SCRIPT reloads.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_script_test(release_sequences SCRIPT release_sequences.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_script_test(worker_faults SCRIPT worker_faults.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_script_test(worker_probes SCRIPT worker_probes.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_script_test(workers_doc SCRIPT workers_doc.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_test_options(workers LABELS sanitized)
troupe_test_options(worker_faults COST 100)

# An author's first steps.
troupe_script_test(new_kind SCRIPT new_kind.py ${CMAKE_BINARY_DIR} ${sanitizer_option})
troupe_script_test(dev SCRIPT dev.py ${CMAKE_BINARY_DIR})
troupe_script_test(dev_typescript SCRIPT dev_typescript.py ${CMAKE_BINARY_DIR})
troupe_script_test(dev_options SCRIPT dev_options.py ${CMAKE_BINARY_DIR})
troupe_script_test(dev_debugging SCRIPT dev_debugging.py ${CMAKE_BINARY_DIR} Pdb Inspector)
troupe_script_test(dev_debugpy SCRIPT dev_debugging.py ${CMAKE_BINARY_DIR} Debugpy)
troupe_test_options(dev dev_typescript LOCKS default_port)
troupe_test_options(dev_debugpy GROUP deploys)
