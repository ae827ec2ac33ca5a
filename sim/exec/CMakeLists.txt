# dfs-sim-exec is a program and a package of its own, so that dfs-sim does not need libfuse.

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
add_executable(dfs-sim-exec ${sources} ${PROJECT_SOURCE_DIR}/apps/lib/status.c)
target_link_libraries(dfs-sim-exec PRIVATE dfs_mount_handlers dfs_sim_lib dfs_commit)

set(doc ${CMAKE_INSTALL_DATADIR}/doc/dfs-sim-exec)
install(TARGETS dfs-sim-exec RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT dfs-sim-exec)
install(DIRECTORY examples DESTINATION ${doc} USE_SOURCE_PERMISSIONS COMPONENT dfs-sim-exec)
install(FILES ${PROJECT_SOURCE_DIR}/docs/exec.md DESTINATION ${doc} COMPONENT dfs-sim-exec)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${doc} RENAME copyright COMPONENT dfs-sim-exec)
