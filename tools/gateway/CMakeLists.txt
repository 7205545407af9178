# The HTTP gateway, which `coordctl gateway` executes. The parser is a library for its fuzz target.
add_library(coord_gateway_request STATIC request.c)
target_link_libraries(coord_gateway_request PRIVATE coord_flags PUBLIC coord_common)

coord_embed(openapi.json bytes)
file(CONFIGURE OUTPUT openapi.c @ONLY CONTENT "const char openapi_text[] = {@bytes@0};\n")

add_executable(coord-gateway
    access.c budget.c calls.c claim.c connections.c exchange.c extras.c folders.c headers.c holders.c
    kept.c leftovers.c listener.c loop.c losses.c main.c once.c reads.c resume.c server.c spares.c
    state_file.c writer.c writes.c ${CMAKE_CURRENT_BINARY_DIR}/openapi.c)
target_link_libraries(coord-gateway PRIVATE coord_gateway_request coord_os coord_web coord_flags)
target_link_options(coord-gateway PRIVATE ${COORD_PLAIN_LINK})
install(TARGETS coord-gateway RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES coord-gateway@.service DESTINATION lib/systemd/system)
