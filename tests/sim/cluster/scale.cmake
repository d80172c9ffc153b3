troupe_test(test_cluster_scale LABELS sim extended TIMEOUT 900 SOURCES test_cluster_scale.c LIBS cluster_sim)
troupe_test(test_cluster_scale_soak TIMEOUT 1800 SOURCES test_cluster_scale.c LIBS cluster_sim)
target_compile_definitions(test_cluster_scale_soak PRIVATE LARGEST)
troupe_test_options(test_cluster_scale_soak GROUP soak LABELS release SLOTS BUSY COST 1000)
