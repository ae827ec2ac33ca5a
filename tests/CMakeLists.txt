# One program per directory, one ctest entry per test_*.c: unit/base/test_crc32c.c is `ctest -R unit/base/crc32c`.

file(GLOB_RECURSE support CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/support/*.c)
file(GLOB_RECURSE tests RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS
  ${CMAKE_CURRENT_SOURCE_DIR}/unit/test_*.c ${CMAKE_CURRENT_SOURCE_DIR}/story/test_*.c)
file(GLOB fuzzers CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/fuzz_*.c)

# What a folder's tests link beside core. Stories tell of small clusters, so they get the simulator.
set(link_unit/auth dfs_net_sim) # two auth servers
set(link_unit/net_sim dfs_net_sim)
set(link_unit/net_real dfs_net_real)
set(link_unit/etcd dfs_log_etcd dfs_net_sim)
set(link_unit/files dfs_sim_lib)
set(link_unit/sim dfs_sim_lib)
set(link_unit/apps dfs_apps_common)
set(link_unit/cli dfs_cli)
set(link_story dfs_sim_lib)

# What most of a folder's tests include, if that is more than the messages.
set(headers_unit/meta core/meta/server/conn.h core/meta/journal/record.h)
set(headers_unit/files core/files/files_internal.h)
set(headers_unit/sim sim/run/run.h)

# Time limits end tests that hang: most take a second, the longest ten; when instrumented, ten times as long.
if(DFS_SANITIZE OR DFS_COVERAGE)
  set(hang_seconds 1800)
else()
  set(hang_seconds 600)
endif()

# The program of one directory: main() of each file is renamed, and the first argument chooses one (runner.c).
function(dfs_test_program folder)
  string(REGEX MATCH "^(unit/[^/]+|story)" area ${folder})
  foreach(library IN LISTS link_${area})
    if(NOT TARGET ${library})
      return() # switched off with DFS_BUILD_APPS or DFS_BUILD_SIM
    endif()
  endforeach()
  string(REPLACE "/" "_" target test_${folder})
  set(files ${tests})
  list(FILTER files INCLUDE REGEX "^${folder}/[^/]+$")
  add_executable(${target} runner.c ${files})
  set(rows)
  foreach(file IN LISTS files)
    string(REGEX REPLACE ".*/test_(.*)\\.c$" "\\1" noun ${file})
    string(APPEND rows "SUITE(${noun})\n")
    # gcc ignores the precompiled header after -Dmain or -include, but it reads -Wp last.
    set(renaming ${CMAKE_CURRENT_BINARY_DIR}/${folder}/suite_${noun}.h)
    file(CONFIGURE OUTPUT ${renaming} CONTENT "#define main suite_${noun}\nint main(void);\n")
    set_source_files_properties(${file} PROPERTIES COMPILE_OPTIONS "-Wp,-include,${renaming}")
    add_test(NAME ${folder}/${noun} COMMAND ${target} ${noun})
    set_tests_properties(${folder}/${noun} PROPERTIES TIMEOUT ${hang_seconds})
  endforeach()
  file(CONFIGURE OUTPUT ${folder}/suites.def CONTENT "${rows}")
  target_include_directories(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${folder})
  target_link_libraries(${target} PRIVATE dfs_test_support ${link_${area}})
  # Files that a test reads (goldens, scenarios) are found from here; programs that it starts in DFS_BIN.
  target_compile_definitions(${target} PRIVATE
    DFS_TESTS_DIR="${CMAKE_CURRENT_SOURCE_DIR}" DFS_SOURCE_DIR="${PROJECT_SOURCE_DIR}"
    DFS_BIN_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
  # Optimizing a test takes longer than running it.
  target_compile_options(${target} PRIVATE -O0 -U_FORTIFY_SOURCE)
  list(LENGTH files count)
  if(count GREATER 3 AND NOT area MATCHES "^unit/(apps|base|net_)")
    dfs_precompile(${target} core/wire/message.h ${headers_${area}})
  endif()
  if(area STREQUAL "unit/sim")
    add_dependencies(${target} dfs-sim) # some start it
  endif()
  set_target_properties(${target} PROPERTIES
    OUTPUT_NAME tests RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/${folder})
endfunction()

if(DFS_BUILD_TESTS)
  dfs_archive(dfs_test_support SOURCES ${support} LINK dfs_core dfs_outside PkgConfig::CMOCKA)
  dfs_optimize_less(dfs_test_support)
  list(TRANSFORM tests REPLACE "/[^/]+$" "" OUTPUT_VARIABLE folders)
  list(REMOVE_DUPLICATES folders)
  foreach(folder IN LISTS folders)
    dfs_test_program(${folder})
  endforeach()
endif()

# Programs that measure: bench/bench_net.c becomes tests/bench/bench_net in the build folder. Nobody runs them as tests.
file(GLOB benches CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/bench/bench_*.c)
set(link_bench_meta dfs_test_support)
set(link_bench_snapshots dfs_test_support)
set(link_bench_trash dfs_test_support)
set(link_bench_disk dfs_net_real)
set(link_bench_net dfs_net_real)

if(DFS_BUILD_TESTS)
  add_custom_target(benches)
  foreach(file IN LISTS benches)
    cmake_path(GET file STEM stem)
    if(NOT TARGET ${link_${stem}})
      continue()
    endif()
    add_executable(${stem} ${file})
    target_link_libraries(${stem} PRIVATE ${link_${stem}} dfs_outside)
    set_target_properties(${stem} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/bench)
    add_dependencies(benches ${stem})
  endforeach()
endif()

# What our decoder says of a frame, for wireshark/compare.py.
if(DFS_BUILD_TESTS)
  add_executable(decode wireshark/decode.c)
  target_link_libraries(decode PRIVATE dfs_core dfs_outside)
  set_target_properties(decode PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/wireshark)
endif()

# The verbs of a log in etcd by hand, for real/etcd.py.
if(DFS_BUILD_TESTS AND TARGET dfs_log_etcd)
  add_executable(log_verbs real/log_verbs.c)
  target_link_libraries(log_verbs PRIVATE dfs_log_etcd PkgConfig::JANSSON)
  set_target_properties(log_verbs PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/real)
endif()

if(DFS_FUZZ)
  if(NOT TARGET dfs_grpc)
    list(FILTER fuzzers EXCLUDE REGEX "/fuzz_grpc[.]c$")
  endif()
  foreach(file IN LISTS fuzzers)
    cmake_path(GET file STEM target)
    string(REGEX REPLACE "^fuzz_" "" noun ${target})
    add_executable(${target} ${file})
    target_link_libraries(${target} PRIVATE dfs_outside)
    # Archives give only what is asked for, so each target may name what it likes of them.
    foreach(library dfs_test_support dfs_sim_lib dfs_net_sim dfs_grpc dfs_apps_common dfs_log_etcd dfs_net_real dfs_core)
      if(TARGET ${library})
        target_link_libraries(${target} PRIVATE ${library})
      endif()
    endforeach()
    target_link_options(${target} PRIVATE -fsanitize=fuzzer)
    # libFuzzer given files runs each once: the corpus as a regression test.
    file(GLOB seeds CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/corpus/${noun}/*)
    add_test(NAME fuzz/${noun} COMMAND ${target} ${seeds} -runs=1)
    set_tests_properties(fuzz/${noun} PROPERTIES TIMEOUT ${hang_seconds})
  endforeach()
endif()

get_directory_property(targets BUILDSYSTEM_TARGETS)
add_custom_target(test-programs)
add_dependencies(test-programs ${targets})
