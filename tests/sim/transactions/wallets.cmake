troupe_fixture(sim_wallet SOURCES wallet.c LIBS sim_nodes)
foreach(concern commit rollback batches conflicts crowds failures loads reads plans copies errors)
  troupe_test(test_transaction_${concern} LABELS sim SOURCES test_transaction_${concern}.c LIBS sim_wallet)
endforeach()
