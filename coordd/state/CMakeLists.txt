# The replicated state machine. Pure.
add_library(coord_state STATIC
    apply.c
    command.c
    command_check.c
    command_compare.c
    command_force.c
    command_lock.c
    command_node.c
    command_session.c
    command_table.c
    command_transaction.c
    epoch.c
    hand_over.c
    history.c
    invariants.c
    ledger.c
    ledger_order.c
    limits.c
    load.c
    lock.c
    node.c
    path.c
    read.c
    record.c
    records.c
    scan.c
    seen.c
    sequencer.c
    session.c
    stat.c
    state.c
    step.c
    text.c
    undo.c
    wording.c
    write_set.c)
target_link_libraries(coord_state PUBLIC coord_proto coord_base PRIVATE coord_flags)
