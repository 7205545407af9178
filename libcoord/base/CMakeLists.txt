# What the client library, the server and the tools share. Pure but for check.c.
add_library(coord_base STATIC arena.c avl.c bytes.c check.c err.c fitness.c hash.c join_token.c list.c
    lthash.c narrow.c permit.c plain_backup.c principal.c prng.c seal.c tally.c unpack.c
    address.c base64.c endpoints.c lookalike.c path_rule.c text_escape.c timestamp.c units_parse.c utf8.c)
target_link_libraries(coord_base
    PUBLIC PkgConfig::PROTOBUF_C # arena.h lends its memory to the decoder
    PRIVATE coord_flags PkgConfig::XXHASH)
