include(CheckFunctionExists)
check_function_exists(mount_setattr HAS_MOUNT_SETATTR)
pkg_check_modules(NGHTTP2 IMPORTED_TARGET GLOBAL libnghttp2)
if(NOT NGHTTP2_FOUND OR NOT HAS_MOUNT_SETATTR)
  message(STATUS "dfs-csi is not built: it needs nghttp2 (Debian: libnghttp2-dev) and glibc 2.36")
  return()
endif()

set(messages ${CMAKE_CURRENT_BINARY_DIR}/csi.pb-c.c ${CMAKE_CURRENT_BINARY_DIR}/csi.pb-c.h)
add_custom_command(OUTPUT ${messages}
  COMMAND ${PROTOC_C} --c_out=${CMAKE_CURRENT_BINARY_DIR} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} csi.proto
  DEPENDS csi.proto VERBATIM)
add_library(dfs_csi_messages STATIC ${messages})
target_include_directories(dfs_csi_messages SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(dfs_csi_messages PUBLIC PkgConfig::PROTOBUF_C)

dfs_archive(dfs_grpc SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/grpc.c LINK dfs_core PkgConfig::NGHTTP2)

# It is in no package, because it runs from the image.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
list(FILTER sources EXCLUDE REGEX "/grpc[.]c$")
add_executable(dfs-csi ${sources} ../mount/system/place.c $<TARGET_OBJECTS:dfs_lib>)
target_link_libraries(dfs-csi PRIVATE dfs_grpc dfs_apps_common dfs_commit dfs_csi_messages)
dfs_optimize_less(dfs-csi)
# The initializers that protobuf-c generates cast a constant empty string.
set_source_files_properties(${sources} PROPERTIES COMPILE_OPTIONS -Wno-cast-qual)
