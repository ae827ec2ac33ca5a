# The daemons are one file each over common/; the command line is cli/, the library for other programs lib/. packages/ has what is installed beside them.

if(DFS_SANITIZE)
  add_compile_options(-O0) # no test spends its time here, and instrumented code optimizes slowly
endif()

file(GLOB_RECURSE common CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/common/*.c)
dfs_archive(dfs_apps_common SOURCES ${common}
  LINK dfs_net_real dfs_options dfs_core dfs_outside PkgConfig::JANSSON PkgConfig::MICROHTTPD PkgConfig::UV)
dfs_optimize_less(dfs_apps_common)

set_source_files_properties(common/release.c PROPERTIES COMPILE_DEFINITIONS
  "PROJECT_MAJOR=${PROJECT_VERSION_MAJOR};PROJECT_MINOR=${PROJECT_VERSION_MINOR};PROJECT_PATCH=${PROJECT_VERSION_PATCH}")

# A program of the package PACKAGE, installed in FOLDER. ABOUT is the first line of its manual page, which the program itself makes.
function(dfs_program name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "PACKAGE;ABOUT;FOLDER" "SOURCES")
  if(NOT arg_SOURCES)
    return()
  elseif(NOT arg_FOLDER)
    set(arg_FOLDER ${CMAKE_INSTALL_BINDIR})
  endif()
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE dfs_apps_common dfs_commit)
  if(DFS_COUNT_COPIES)
    target_sources(${name} PRIVATE ${PROJECT_SOURCE_DIR}/tests/bench/copies.c)
    set_source_files_properties(${PROJECT_SOURCE_DIR}/tests/bench/copies.c PROPERTIES COMPILE_OPTIONS "-Wno-pedantic;-Wno-missing-prototypes")
  endif()
  install(TARGETS ${name} RUNTIME DESTINATION ${arg_FOLDER} COMPONENT ${arg_PACKAGE})
  dfs_manual(${name} ${arg_PACKAGE} ${arg_ABOUT})
endfunction()

foreach(role auth meta data)
  file(GLOB main CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/dfs_${role}.c)
  dfs_program(dfs-${role} SOURCES ${main} PACKAGE dfs-server ABOUT "${role} server of the dfs distributed file system")
endforeach()
target_link_libraries(dfs-meta PRIVATE dfs_log_etcd)
file(GLOB_RECURSE cli CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/cli/*.c)
list(FILTER cli EXCLUDE REGEX "/cli/main\\.c$")
# `dfs mount` starts mount.dfs, whose options it only lists.
dfs_archive(dfs_cli SOURCES ${cli} mount/system/behind_flag.c mount/options.c mount/system/place.c
  $<TARGET_OBJECTS:dfs_lib> LINK dfs_apps_common dfs_commit)
dfs_optimize_less(dfs_cli)
dfs_precompile(dfs_cli apps/cli/cli.h)
dfs_program(dfs SOURCES cli/main.c PACKAGE dfs-client ABOUT "command-line client for the dfs distributed file system")
target_link_libraries(dfs PRIVATE dfs_cli)

# Not installed: ci/reference runs it.
add_executable(reference-facts EXCLUDE_FROM_ALL reference/facts.c $<TARGET_OBJECTS:dfs_lib>)
target_link_libraries(reference-facts PRIVATE dfs_apps_common)
set_target_properties(reference-facts PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})

add_subdirectory(control)
add_subdirectory(lib)
add_subdirectory(csi)
add_subdirectory(mount)
add_subdirectory(s3)

set(packages ${CMAKE_CURRENT_SOURCE_DIR}/packages)
install(FILES ${packages}/dfs-auth.service ${packages}/dfs-meta.service ${packages}/dfs-data@.service
  ${packages}/dfs-backup.service ${packages}/dfs-backup.timer
  ${packages}/dfs-mirror@.service ${packages}/dfs-mirror@.timer
  DESTINATION lib/systemd/system COMPONENT dfs-server)
install(FILES ${packages}/dfs.sysusers DESTINATION lib/sysusers.d RENAME dfs.conf COMPONENT dfs-server)
install(FILES ${packages}/dfs.tmpfiles DESTINATION lib/tmpfiles.d RENAME dfs.conf COMPONENT dfs-server)
install(FILES ${packages}/dfs.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME dfs COMPONENT dfs-client)
install(FILES ${packages}/dfs.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions RENAME _dfs COMPONENT dfs-client)
install(FILES ${packages}/dfs.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d COMPONENT dfs-client)
# dfs-server and dfs-mount depend on dfs-client. The layout is that of the source tree, so that relative links work.
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/dfs COMPONENT dfs-client)
install(FILES ${PROJECT_SOURCE_DIR}/SECURITY.md ${PROJECT_SOURCE_DIR}/CHANGELOG.md
        DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/dfs COMPONENT dfs-client)
install(FILES ${packages}/alerts.yml ${packages}/dashboard.json DESTINATION ${CMAKE_INSTALL_DATADIR}/dfs COMPONENT dfs-server)
foreach(package server client)
  install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/dfs-${package} RENAME copyright COMPONENT dfs-${package})
endforeach()
