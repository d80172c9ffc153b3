/* A kind for tests of transactions. A wallet has a balance and a log. Its methods run a script, so
 * that a test shows what each participant does:
 *
 *   run       a transaction
 *   plain     an ordinary method, whose change is not durable
 *   volatile  a method whose change is not saved
 *   balance   is declared to read; replies with the balance, as the others above do
 *   entries   reads; replies with the log's values, concatenated
 *
 * A script is a list of commands, such as "add -5; also b (add 5)":
 *
 *   add N                changes the balance and the view; refuses to go below 0
 *   try N                the same, but replies "no" instead of refusing
 *   also ID (SCRIPT)     adds `run` of another wallet to the transaction
 *   cast ID (SCRIPT)     the same as a cast, or with `send` as a durable send
 *   call ID (SCRIPT)     the same as a call, whose reply appends "r" to the log
 *   fresh (SCRIPT)       `also`, for another new wallet in each run
 *   post ID (SCRIPT)     a durable send to `plain`
 *   remind MS (SCRIPT)   runs the script later as a transaction, or with `timer` as a timer
 *   cancel               cancels the reminder and the timer
 *   log TEXT             appends to the log
 *   publish TEXT         publishes on the wallet's own topic
 *   grow N               adds N bytes to the saved state
 *   refuse, crash, delete */
#ifndef TROUPE_TESTS_SIM_TRANSACTIONS_WALLET_H
#define TROUPE_TESTS_SIM_TRANSACTIONS_WALLET_H

#include "troupe/entity.h"

extern const struct troupe_kind wallet_kind;

#endif
