# When a large message may leave for its client, and where it waits until then.
add_library(coord_turns STATIC line_speed.c outbox.c turns.c)
target_link_libraries(coord_turns PUBLIC coord_base PRIVATE coord_flags)
