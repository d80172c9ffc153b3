# What tests and benchmark share about programs that they start.
troupe_library(troupe_children SOURCES child.c pg_programs.c)
