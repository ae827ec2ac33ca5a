file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
dfs_archive(dfs_net_sim SOURCES ${sources} LINK dfs_core dfs_outside PkgConfig::XXHASH)
