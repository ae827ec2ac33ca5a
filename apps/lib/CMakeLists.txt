# libdfs: libdfs.so, which exports the functions of dfs.h only, and libdfs.a, one object in which everything else is local.

# dfs.h is installed as it is, so it spells out the version.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS dfs.h)
file(STRINGS dfs.h defined REGEX "^#define DFS_VERSION_")
foreach(macro "MAJOR ${PROJECT_VERSION_MAJOR}" "MINOR ${PROJECT_VERSION_MINOR}" "PATCH ${PROJECT_VERSION_PATCH}"
    "STRING \"${PROJECT_VERSION}\"")
  if(NOT "#define DFS_VERSION_${macro}" IN_LIST defined)
    message(FATAL_ERROR "dfs.h must match the project's version: #define DFS_VERSION_${macro}")
  endif()
endforeach()

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
add_library(dfs_lib OBJECT ${sources})
target_link_libraries(dfs_lib PRIVATE dfs_apps_common)
dfs_precompile(dfs_lib apps/lib/lib.h)

set(map ${CMAKE_CURRENT_SOURCE_DIR}/dfs.map)
add_library(dfs_shared SHARED $<TARGET_OBJECTS:dfs_lib>)
target_link_libraries(dfs_shared PRIVATE dfs_apps_common)
# nodelete: a thread may still wait for a name server after dfs_disconnect.
target_link_options(dfs_shared PRIVATE -Wl,--version-script=${map} -Wl,-z,nodelete -Wl,--as-needed)
set_target_properties(dfs_shared PROPERTIES OUTPUT_NAME dfs EXPORT_NAME dfs LINKER_LANGUAGE C LINK_DEPENDS ${map}
  VERSION ${PROJECT_VERSION} SOVERSION 0 LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
target_include_directories(dfs_shared INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)

set(archive ${CMAKE_BINARY_DIR}/lib/libdfs.a)
set(exported ${CMAKE_CURRENT_BINARY_DIR}/exported)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${map})
file(STRINGS ${map} names REGEX "^ +dfs_")
list(TRANSFORM names REPLACE "[ ;]" "")
list(JOIN names "\n" names)
file(CONFIGURE OUTPUT ${exported} CONTENT "${names}\n")
add_custom_command(OUTPUT ${archive}
  COMMAND ${CMAKE_LINKER} -r -o dfs.o $<FILTER:$<TARGET_OBJECTS:dfs_lib>,EXCLUDE,cmake_pch>
    $<TARGET_FILE:dfs_apps_common> $<TARGET_FILE:dfs_net_real> $<TARGET_FILE:dfs_core>
  COMMAND ${CMAKE_OBJCOPY} --keep-global-symbols=${exported} dfs.o
  COMMAND ${CMAKE_COMMAND} -E rm -f ${archive}
  COMMAND ${CMAKE_AR} rcs ${archive} dfs.o
  DEPENDS dfs_lib $<TARGET_OBJECTS:dfs_lib> dfs_apps_common dfs_net_real dfs_core ${exported}
  COMMAND_EXPAND_LISTS VERBATIM)
add_custom_target(dfs_static ALL DEPENDS ${archive})
add_dependencies(dfs_static dfs_shared) # which makes the folder

# ---- Installed --------------------------------------------------------------------------------------------------

file(RELATIVE_PATH up /prefix/${CMAKE_INSTALL_LIBDIR}/pkgconfig /prefix)
configure_file(dfs.pc.in dfs.pc @ONLY)
install(TARGETS dfs_shared EXPORT dfs
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT libdfs0 NAMELINK_COMPONENT libdfs-dev)
install(FILES ${archive} DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT libdfs-dev)
install(DIRECTORY examples DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/libdfs-dev COMPONENT libdfs-dev)
install(FILES dfs.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT libdfs-dev)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dfs.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT libdfs-dev)
install(EXPORT dfs NAMESPACE dfs:: FILE dfs-config.cmake DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/dfs COMPONENT libdfs-dev)
include(CMakePackageConfigHelpers)
# Releases only add to the interface, so each also satisfies a request for an earlier one.
write_basic_package_version_file(dfs-config-version.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dfs-config-version.cmake DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/dfs COMPONENT libdfs-dev)
foreach(package libdfs0 libdfs-dev)
  install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/${package} RENAME copyright COMPONENT ${package})
endforeach()
