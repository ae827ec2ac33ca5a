# Each folder is an object library; together they are the one archive that daemons and simulator link.

if(JWT_VERSION VERSION_LESS 3)
  set(jwt_unused 3) # see auth/jws.h
else()
  set(jwt_unused 1)
endif()
set(headers_auth core/auth/accounts.h core/auth/token.h)
set(headers_meta core/meta/server/conn.h core/meta/journal/record.h core/meta/state/blockmap.h)
set(headers_data core/data/store/index.h)
set(headers_client core/client/identity.h)
set(headers_files core/files/dirty/dirty.h)
set(headers_s3 core/s3/server/gateway.h)
set(headers_sync core/sync/inside.h)
set(objects)
foreach(folder base env wire conf auth meta data client files s3 setup sync)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.c)
  list(FILTER sources EXCLUDE REGEX "/jws_libjwt${jwt_unused}\\.c$")
  if(sources)
    add_library(dfs_core_${folder} OBJECT ${sources})
    # POSIX names for string functions only: what may be called is decided by ci/check_pure.sh.
    target_compile_definitions(dfs_core_${folder} PRIVATE _POSIX_C_SOURCE=200809L)
    target_link_libraries(dfs_core_${folder} PRIVATE
      dfs_common PkgConfig::CRYPTO PkgConfig::JWT PkgConfig::JANSSON PkgConfig::UUID PkgConfig::EXPAT)
    dfs_precompile(dfs_core_${folder} ${headers_${folder}})
    if(DFS_COVERAGE_CORE)
      target_compile_options(dfs_core_${folder} PRIVATE -O0 --coverage -Wp,-U_FORTIFY_SOURCE)
    endif()
    list(APPEND objects $<TARGET_OBJECTS:dfs_core_${folder}>)
  endif()
endforeach()

dfs_archive(dfs_core SOURCES ${objects}
  LINK dfs_common PkgConfig::JWT PkgConfig::CRYPTO PkgConfig::JANSSON PkgConfig::UUID PkgConfig::EXPAT ${DFS_ISAL})
if(objects)
  set_target_properties(dfs_core PROPERTIES LINKER_LANGUAGE C)
endif()
