/* The names that libtroupe.so.0 of version 0.1 had, and nothing behind them: old_program is linked
 * against this, as programs were then, and started with a real library. */
#define NAME(name) __asm__(".globl " #name "\n.type " #name ", STT_FUNC\n" #name ":\n");

NAME(troupe_batch_add)
NAME(troupe_batch_count)
NAME(troupe_batch_free)
NAME(troupe_batch_new)
NAME(troupe_batch_reset)
NAME(troupe_batch_result)
NAME(troupe_batch_send)
NAME(troupe_batch_send_wait)
NAME(troupe_client_close)
NAME(troupe_client_open)
NAME(troupe_error_name)
NAME(troupe_error_text)
NAME(troupe_status_name)
