set(messages ${CMAKE_CURRENT_BINARY_DIR}/admin.pb-c.c ${CMAKE_CURRENT_BINARY_DIR}/admin.pb-c.h)
add_custom_command(OUTPUT ${messages}
  COMMAND ${PROTOC_C} --c_out=${CMAKE_CURRENT_BINARY_DIR} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} admin.proto
  DEPENDS admin.proto VERBATIM)
add_library(dfs_admin_messages STATIC ${messages})
target_include_directories(dfs_admin_messages SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(dfs_admin_messages PUBLIC PkgConfig::PROTOBUF_C)

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
dfs_program(dfs-control SOURCES ${sources}
  PACKAGE dfs-server ABOUT "control host agent of the dfs distributed file system")
target_link_libraries(dfs-control PRIVATE dfs_log_etcd dfs_etcd_messages dfs_admin_messages)
dfs_optimize_less(dfs-control)
dfs_precompile(dfs-control apps/common/control/local.h)
install(FILES ../packages/dfs-control.service DESTINATION lib/systemd/system COMPONENT dfs-server)
