troupe_web_test(test_web_dev dev.mjs DEPENDS troupe-node troupe_cli typescript)
troupe_test_options(test_web_dev LOCKS default_port)
