pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls) # the TLS library of libmicrohttpd

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
dfs_program(dfs-s3 SOURCES ${sources} $<TARGET_OBJECTS:dfs_lib>
  PACKAGE dfs-s3 ABOUT "S3 gateway of the dfs distributed file system")
target_link_libraries(dfs-s3 PRIVATE PkgConfig::GNUTLS)

set(packages ${PROJECT_SOURCE_DIR}/apps/packages)
set(doc ${CMAKE_INSTALL_DATADIR}/doc/dfs-s3)
install(FILES ${packages}/dfs-s3.service DESTINATION lib/systemd/system COMPONENT dfs-s3)
install(FILES ${packages}/s3/sysusers DESTINATION lib/sysusers.d RENAME dfs-s3.conf COMPONENT dfs-s3)
install(FILES ${packages}/s3/s3.json ${packages}/s3/profile.json DESTINATION ${doc}/examples COMPONENT dfs-s3)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${doc} RENAME copyright COMPONENT dfs-s3)
