pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls) # the TLS library of libmicrohttpd

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
dfs_program(dfs-s3 SOURCES ${sources} $<TARGET_OBJECTS:dfs_lib>
  PACKAGE dfs-s3 ABOUT "S3 gateway of the dfs distributed file system")
target_link_libraries(dfs-s3 PRIVATE PkgConfig::GNUTLS)
