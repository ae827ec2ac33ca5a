# dfs-sim is main.c over a library, so that tests reach everything else.

file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
file(GLOB exec CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/exec/*.c)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.c ${exec})

# A run spends hardly any time in these directories.
set(cold_pattern "/sim/(bench|commands|drill|operator|real|report|s3|scenario|script|swarm|sync)/[^/]+$")
set(cold ${sources})
list(FILTER cold INCLUDE REGEX ${cold_pattern})
list(FILTER sources EXCLUDE REGEX ${cold_pattern})
set(libraries dfs_net_sim dfs_options dfs_core dfs_outside PkgConfig::JANSSON m)
add_library(dfs_sim_cold OBJECT ${cold})
target_link_libraries(dfs_sim_cold PRIVATE ${libraries})
dfs_optimize_less(dfs_sim_cold)
dfs_precompile(dfs_sim_cold sim/world/state.h)

dfs_archive(dfs_sim_lib SOURCES ${sources} $<TARGET_OBJECTS:dfs_sim_cold> LINK ${libraries})
dfs_precompile(dfs_sim_lib sim/world/state.h)
foreach(function dfs_jws_verify dfs_jwt_key_is_public_p256 dfs_key_derive # see world/memo.c
    dfs_alloc dfs_alloc_zero dfs_alloc_zero_array dfs_realloc_array dfs_free) # see job/heap.h
  target_link_options(dfs_sim_lib INTERFACE LINKER:--wrap=${function},--undefined=__wrap_${function})
endforeach()

file(GLOB main CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
if(main)
  add_executable(dfs-sim ${main})
  target_link_libraries(dfs-sim PRIVATE dfs_sim_lib dfs_commit)

  # What is installed beside it, as the program itself prints it. All of it is the package dfs-sim.
  set(data ${CMAKE_INSTALL_DATADIR}/dfs)
  set(printed dfs.lua scenario.schema.json result.schema.json)
  list(TRANSFORM printed PREPEND ${CMAKE_CURRENT_BINARY_DIR}/)
  add_custom_command(OUTPUT ${printed}
    COMMAND dfs-sim dissector > dfs.lua
    COMMAND dfs-sim schema > scenario.schema.json
    COMMAND dfs-sim schema --result > result.schema.json
    DEPENDS dfs-sim)
  add_custom_target(dfs-sim-data ALL DEPENDS ${printed})
  install(TARGETS dfs-sim RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT dfs-sim)
  install(FILES ${printed} ${PROJECT_SOURCE_DIR}/tests/golden/costs.txt DESTINATION ${data} COMPONENT dfs-sim)
  dfs_manual(dfs-sim dfs-sim "deterministic simulator for the dfs distributed file system")
  install(DIRECTORY scenarios DESTINATION ${data} COMPONENT dfs-sim FILES_MATCHING PATTERN *.json PATTERN README.md
          PATTERN scripts EXCLUDE)
  install(FILES ${PROJECT_SOURCE_DIR}/docs/simulator.md ${PROJECT_SOURCE_DIR}/docs/scenarios.md
          DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/dfs-sim COMPONENT dfs-sim)
  install(FILES ${PROJECT_SOURCE_DIR}/docs/reference/scenarios.md
          DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/dfs-sim/reference COMPONENT dfs-sim)
  install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/dfs-sim RENAME copyright COMPONENT dfs-sim)
endif()

if(TARGET dfs_mount_handlers AND FUSE3_VERSION VERSION_LESS 3.14) # for fuse_session_custom_io
  message(STATUS "dfs-sim-exec is not built: it needs libfuse 3.14")
elseif(TARGET dfs_mount_handlers)
  add_subdirectory(exec)
endif()
