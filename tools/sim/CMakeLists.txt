# The simulator of whole clusters. Its own tests are in tests/sim/cluster.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
add_library(cluster_sim STATIC ${sources})
add_subdirectory(tasks)
add_subdirectory(workloads/shelf)
target_link_libraries(cluster_sim PUBLIC project_messages shelf_messages gigbook_kinds troupe_chaos_history troupe_runtime troupe_storage
  troupe_shell troupe_chaos_calls ${CMAKE_DL_LIBS})
# Calls of these between files of the runtime go through mutants/, the checks or the workloads.
foreach(wrapped dedup_add dedup_look dedup_write entity__crash partition_drop entity__stop_soon evict__flush save__output
    sending__flush sending__gives_up gate__post plans_note
    events__restart source__attach losses__add partition_drop_moved entity__start
    record_write trail_put trail__flush trail__make versions__lose
    interface_lists_parameters mixed_judge_unfit invocations__take_code
    attempt__reserve plans_wake task_output_truncate tasks__conclude tasks__untrack tasks_take_replies
    stored_entries_save collections_add collections_write collections_undo
    page_add entries__gap entities_failed_over losses__reverted trail__saved
    cache_read cache_update collections_roll_back collections_reveal entity__forget_state entries__forget caching__touch
    cluster_may_write doubt__begin lock_take_row lock_take_old_row lock_roll_back batch__seal batch__review
    invocations__answered plans__new_send
    archive_finish archive_write
    wait_queue_add conflicts__find remote__prepare dedup_trial__end undo__effects savepoint__merge
    savepoint_restore invocations__classes_of
    invocations__same_caller relay_ask tasks__renew_locked plans_roll_back
    plans_look receiving__knows plans_hold_sends plans_write_entries system__read planning__conclude
    access_take_replies access_time_of cache__entry cache__store_roles cache__store_rules fetch__probe
    stored_indexes_stage index_log_stage indexing__restore indexing__compose job__step live__outdate_tag
    recorded__restore dedup_call__answer history__note_change history_hash redact_put snapshot_take
    roster_list roster_stamp roster_merge failover__rows slot_submit
    access_time_of_message behalf_checked behalf_find_roles guard__checks_relayed
    guard__check participant_call roles__stamp policy__may_read_copy)
  target_link_options(cluster_sim INTERFACE -Wl,--wrap=${wrapped})
endforeach()

add_executable(troupe-sim main.c)
# Plug-ins find troupe_reply and its like in the executable, as in troupe-node.
target_link_libraries(troupe-sim PRIVATE troupe_os cluster_sim -Wl,--whole-archive troupe_node_entities -Wl,--no-whole-archive)
set_target_properties(troupe-sim PROPERTIES ENABLE_EXPORTS ON)
