# The wheels and the archive are packed from an ordinary build, so these look for their libraries
# beside themselves first. Unlike a RUNPATH, an RPATH also holds for what those libraries need.
foreach(target coord_python coord-witness coordd coordctl coord-console coord-gateway coord-zookeeper)
    if(TARGET ${target})
        target_link_options(${target} PRIVATE
            "-Wl,--disable-new-dtags,@${CMAKE_CURRENT_SOURCE_DIR}/rpath.txt")
    endif()
endforeach()

# Installed programs use only the system's libraries.
install(CODE [[
    foreach(path IN LISTS CMAKE_INSTALL_MANIFEST_FILES)
        if(path MATCHES "bin/(coordd|coordctl|coord-console|coord-gateway|coord-witness|coord-zookeeper)$")
            file(RPATH_REMOVE FILE "$ENV{DESTDIR}${path}")
        endif()
    endforeach()]])
