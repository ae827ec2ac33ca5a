# mount.dfs. `dfs` and all else are built without libfuse.

pkg_check_modules(FUSE3 IMPORTED_TARGET GLOBAL fuse3>=3.10)
if(NOT FUSE3_FOUND)
  message(STATUS "mount.dfs is not built: libfuse3 3.10 is missing (Debian: libfuse3-dev)")
  return()
endif()

# The FUSE handlers, which dfs-sim-exec shares. Each program implements host.h for them.
file(GLOB handlers CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/handlers/*.c)
dfs_archive(dfs_mount_handlers SOURCES ${handlers} LINK dfs_apps_common PkgConfig::FUSE3)
dfs_precompile(dfs_mount_handlers apps/mount/mount.h)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
list(REMOVE_ITEM sources ${handlers})
dfs_program(mount.dfs SOURCES ${sources} $<TARGET_OBJECTS:dfs_lib> PACKAGE dfs-mount FOLDER ${CMAKE_INSTALL_SBINDIR}
  ABOUT "mount a dfs cluster with FUSE")
target_link_libraries(mount.dfs PRIVATE dfs_mount_handlers)
dfs_precompile(mount.dfs apps/mount/mount.h)

install(FILES ${PROJECT_SOURCE_DIR}/apps/packages/dfs-mount@.service
  ${PROJECT_SOURCE_DIR}/apps/packages/dfs-mountpoint@.service DESTINATION lib/systemd/system COMPONENT dfs-mount)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/dfs-mount RENAME copyright COMPONENT dfs-mount)
