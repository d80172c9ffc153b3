troupe_test(test_transaction_epochs LABELS sim SOURCES test_transaction_epochs.c LIBS sim_wallet)
