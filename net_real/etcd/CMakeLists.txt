# The log over etcd, for the programs that name it. protoc-c makes the messages.
set(messages ${CMAKE_CURRENT_BINARY_DIR}/etcd.pb-c.c ${CMAKE_CURRENT_BINARY_DIR}/etcd.pb-c.h)
add_custom_command(OUTPUT ${messages}
  COMMAND ${PROTOC_C} --c_out=${CMAKE_CURRENT_BINARY_DIR} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} etcd.proto
  DEPENDS etcd.proto VERBATIM)
add_library(dfs_etcd_messages STATIC ${messages})
target_include_directories(dfs_etcd_messages SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(dfs_etcd_messages PUBLIC PkgConfig::PROTOBUF_C)

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
dfs_archive(dfs_log_etcd SOURCES ${sources} LINK dfs_net_real dfs_etcd_messages PkgConfig::CURL)
