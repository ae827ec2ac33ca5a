# dfs: a distributed file system and the simulator that proves it.
#
# Folders are added in the order of the arrows between them (the table is in ci/check_layers.py): what stands
# later may use what stands earlier. A folder without sources is passed over, so a partial tree configures too.

cmake_minimum_required(VERSION 4.4)
project(dfs VERSION 0.7.0 LANGUAGES C
        DESCRIPTION "Distributed file system with a deterministic simulator")

option(DFS_BUILD_TESTS "Build the cmocka tests" OFF)
option(DFS_BUILD_SIM "Build net_sim and dfs-sim" ON)
option(DFS_BUILD_APPS "Build net_real, the daemons and the command line" ON)
option(DFS_WERROR "Treat warnings as errors (for development: a newer compiler may find more)" OFF)
option(DFS_COVERAGE "Instrument for gcov (-O0 --coverage)" OFF)
option(DFS_COVERAGE_CORE "Instrument only core for gcov, so that the simulator stays fast" OFF)
option(DFS_FUZZ "Build the libFuzzer targets of tests/fuzz (clang only)" OFF)
option(DFS_COUNT_COPIES "Count the bytes that memcpy and memmove move in our objects (tests/bench/copies.c)" OFF)
set(DFS_SANITIZE "" CACHE STRING "Sanitizers: 'address;undefined' or 'thread'")

# ---- The language, and what every build type has in common --------------------------------------------------

set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_C_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_C_COMPILER_ID}}")
  message(FATAL_ERROR "dfs needs GCC ${oldest_GNU} or Clang ${oldest_Clang}, but ${CMAKE_C_COMPILER} has version "
    "${CMAKE_C_COMPILER_VERSION}. Set CC to a newer compiler, and remove ${CMAKE_BINARY_DIR}.")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON) # core ends in libdfs.so too
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "Release, Debug, RelWithDebInfo or MinSizeRel" FORCE)
endif()

# Assertions are part of the product: no build type may remove them. -O2 is what the proofs are run with.
foreach(config RELEASE RELWITHDEBINFO MINSIZEREL DEBUG)
  string(REGEX REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_${config} "${CMAKE_C_FLAGS_${config}}")
endforeach()
string(REPLACE "-O3" "-O2" CMAKE_C_FLAGS_RELEASE "${CMAKE_C_FLAGS_RELEASE}")

# Unlike Clang, GCC would let {0} clear only the first member of a union. The code of protobuf-c needs all of it cleared.
add_compile_options($<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=all>)

add_library(dfs_warnings INTERFACE)
target_compile_options(dfs_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow -Wundef -Wvla -Wstrict-prototypes
  -Wmissing-prototypes -Wswitch-enum -Wcast-qual
  $<$<BOOL:${DFS_WERROR}>:-Werror>)

# What every source of the project is compiled with: includes are written from the root.
add_library(dfs_common INTERFACE)
target_include_directories(dfs_common INTERFACE ${PROJECT_SOURCE_DIR})
target_link_libraries(dfs_common INTERFACE dfs_warnings)
# __FILE__ in assertions and logs is the path in the project, on every machine.
target_compile_options(dfs_common INTERFACE -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)

# Outside core the operating system is in reach.
add_library(dfs_outside INTERFACE)
target_link_libraries(dfs_outside INTERFACE dfs_common)
target_compile_definitions(dfs_outside INTERFACE _GNU_SOURCE DFS_VERSION="${PROJECT_VERSION}")

# Programs share archives. Without this, dfs would load the HTTP server's ten libraries, and use none of them.
add_link_options(-Wl,--as-needed)

# Hardening, as Debian's dpkg-buildflags asks for it. Sanitizers bring their own checks, and _FORTIFY_SOURCE hides calls
# from them.
if(NOT DFS_SANITIZE AND NOT DFS_FUZZ AND NOT DFS_COUNT_COPIES AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
  include(CheckCCompilerFlag)
  include(CheckPIESupported)
  check_pie_supported()
  foreach(flag -fstack-protector-strong -fstack-clash-protection -fcf-protection)
    string(MAKE_C_IDENTIFIER HAS${flag} supported)
    check_c_compiler_flag("-Werror ${flag}" ${supported})
    if(${supported})
      add_compile_options(${flag})
    endif()
  endforeach()
  add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3) # some compilers and distributions set a level already
  add_link_options(-Wl,-z,relro,-z,now)
endif()

# ---- Instrumentation: flags for everything, so that no archive mixes two kinds ------------------------------

if(DFS_FUZZ)
  if(NOT CMAKE_C_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "DFS_FUZZ needs clang: add -DCMAKE_C_COMPILER=clang-22")
  endif()
  if(NOT DFS_SANITIZE)
    set(DFS_SANITIZE "address;undefined")
  endif()
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

if(DFS_SANITIZE)
  list(JOIN DFS_SANITIZE "," sanitizers)
  add_compile_options(-fsanitize=${sanitizers} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${sanitizers})
  if(CMAKE_C_COMPILER_ID STREQUAL "Clang" AND "address" IN_LIST DFS_SANITIZE)
    add_compile_options(-fno-sanitize-address-globals-dead-stripping) # it does not survive the `ld -r` of libdfs.a
  endif()
  # The sanitizer runtimes of Debian 12 do not start under a widely randomised address space.
  find_program(SETARCH setarch)
  if(SETARCH)
    execute_process(COMMAND ${SETARCH} -R true RESULT_VARIABLE setarch_fails OUTPUT_QUIET ERROR_QUIET)
    if(NOT setarch_fails)
      set(CMAKE_CROSSCOMPILING_EMULATOR ${SETARCH} -R)
    endif()
  endif()
endif()

if(DFS_COVERAGE)
  add_compile_options(-O0 -g --coverage -fprofile-update=atomic) # racing threads make counts that gcovr rejects
endif()
if(DFS_COVERAGE OR DFS_COVERAGE_CORE)
  add_link_options(--coverage)
endif()

if(DFS_COUNT_COPIES)
  add_compile_options(-fno-builtin-memcpy -fno-builtin-memmove)
  add_link_options(-Wl,--wrap=memcpy,--wrap=memmove)
endif()

# ---- Libraries of others ------------------------------------------------------------------------------------

find_package(PkgConfig REQUIRED)
pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET libcrypto>=3.0)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(JWT REQUIRED IMPORTED_TARGET libjwt)
pkg_check_modules(UUID REQUIRED IMPORTED_TARGET uuid)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(ISAL IMPORTED_TARGET libisal)
if(ISAL_FOUND)
  set(DFS_ISAL PkgConfig::ISAL)
else()
  find_library(ISAL_LIBRARY isal REQUIRED)
  set(DFS_ISAL ${ISAL_LIBRARY})
endif()
if(DFS_BUILD_APPS)
  pkg_check_modules(SSL REQUIRED IMPORTED_TARGET libssl>=3.0)
  pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
  pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
  pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET libprotobuf-c)
  pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
  find_program(PROTOC_C NAMES protoc-c protoc REQUIRED) # protoc finds the plug-in protoc-gen-c
endif()
if(DFS_BUILD_TESTS)
  pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
  # cmocka 2 deprecates assert_in_range, but the cmocka of Debian 12 and 13 lacks its successors.
  target_compile_definitions(PkgConfig::CMOCKA INTERFACE CMOCKA_DISABLE_DEPRECATION_WARNINGS)
endif()

# ---- Folders ------------------------------------------------------------------------------------------------

include(GNUInstallDirs)
enable_testing()

# A static library from what stands in SOURCES, or an empty stand-in that links all the same.
function(dfs_archive name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "SOURCES;LINK")
  if(arg_SOURCES)
    add_library(${name} STATIC ${arg_SOURCES})
    target_link_libraries(${name} PUBLIC ${arg_LINK})
  else()
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE ${arg_LINK})
  endif()
endfunction()

# Most sources of a target include the same large headers, whose parsing would take a fifth of the build. Sources still
# include what they use: clang-tidy and the preset clang compile them without this.
function(dfs_precompile target)
  list(TRANSFORM ARGN PREPEND ${PROJECT_SOURCE_DIR}/)
  target_precompile_headers(${target} PRIVATE ${ARGN})
endfunction()

# For code in which no program spends its time. It then compiles a third faster, or more with sanitizers.
function(dfs_optimize_less target)
  if(DFS_SANITIZE)
    target_compile_options(${target} PRIVATE -O0)
  elseif(NOT DFS_COVERAGE)
    target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O1>)
  endif()
endfunction()

# Generates and installs the manual page of a program. Servers and the mount helper belong in section 8.
function(dfs_manual name package about)
  set(section 8)
  if(name MATCHES "^dfs(-sim)?$")
    set(section 1)
  endif()
  set(page ${CMAKE_CURRENT_BINARY_DIR}/${name}.${section})
  set(man ${PROJECT_SOURCE_DIR}/apps/packages/man)
  add_custom_command(OUTPUT ${page}.gz
    COMMAND ${man}.sh $<TARGET_FILE:${name}> ${section} ${about} > ${page}
    COMMAND gzip -9nf ${page}
    DEPENDS ${name} ${man}.sh ${man}.awk ${man}/${name}.man)
  add_custom_target(${name}-manual ALL DEPENDS ${page}.gz)
  install(FILES ${page}.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section} COMPONENT ${package})
endfunction()

# Programs that are linked with this may include "commit.h", and name their commit in --version.
add_custom_target(commit BYPRODUCTS ${PROJECT_BINARY_DIR}/commit/commit.h
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DOUT=${PROJECT_BINARY_DIR}/commit/commit.h -P ${PROJECT_SOURCE_DIR}/ci/commit.cmake VERBATIM)
add_library(dfs_commit INTERFACE)
target_include_directories(dfs_commit INTERFACE ${PROJECT_BINARY_DIR}/commit)
add_dependencies(dfs_commit commit)

foreach(folder core apps/options net_real apps net_sim sim tests)
  if(folder MATCHES "^(net_real|apps)$" AND NOT DFS_BUILD_APPS)
    continue()
  elseif(folder MATCHES "^(net_sim|sim)$" AND NOT DFS_BUILD_SIM)
    continue()
  elseif(folder STREQUAL "tests" AND NOT DFS_BUILD_TESTS AND NOT DFS_FUZZ)
    continue()
  endif()
  add_subdirectory(${folder})
endforeach()

# What `dfs local up --s3` and `dfs mount` need.
add_custom_target(local)
foreach(target dfs dfs-auth dfs-meta dfs-data dfs-s3 mount.dfs)
  if(TARGET ${target})
    add_dependencies(local ${target})
  endif()
endforeach()

# The target "programs" is everything that is installed; "test-programs" is the rest.
add_custom_target(programs)
foreach(target dfs-manual dfs-auth-manual dfs-meta-manual dfs-data-manual dfs-control-manual
    dfs-s3-manual dfs-csi mount.dfs-manual dfs_static dfs-sim-data dfs-sim-manual dfs-sim-exec)
  if(TARGET ${target})
    add_dependencies(programs ${target})
  endif()
endforeach()

# ---- Packages: each install COMPONENT that stands here is a Debian package of its own -----------------------------

set(CPACK_GENERATOR DEB)
set(CPACK_COMPONENTS_ALL dfs-server dfs-client dfs-s3 dfs-sim libdfs0 libdfs-dev)
if(TARGET mount.dfs)
  list(APPEND CPACK_COMPONENTS_ALL dfs-mount)
endif()
if(TARGET dfs-sim-exec)
  list(APPEND CPACK_COMPONENTS_ALL dfs-sim-exec)
endif()
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_CONTACT "dfs maintainers <maintainers@dfs.invalid>")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
foreach(package SERVER CLIENT SIM SIM-EXEC MOUNT S3)
  string(TOLOWER dfs-${package} CPACK_DEBIAN_DFS-${package}_PACKAGE_NAME)
endforeach()
set(CPACK_DEBIAN_DFS-SERVER_PACKAGE_SECTION net)
set(CPACK_DEBIAN_DFS-SERVER_PACKAGE_DEPENDS "dfs-client (>= ${PROJECT_VERSION}), age, passwd, procps")
set(CPACK_DEBIAN_DFS-SERVER_PACKAGE_RECOMMENDS etcd-server)
set(scripts ${PROJECT_SOURCE_DIR}/apps/packages)
set(CPACK_DEBIAN_DFS-SERVER_PACKAGE_CONTROL_EXTRA ${scripts}/postinst ${scripts}/prerm ${scripts}/postrm)
set(CPACK_COMPONENT_DFS-SERVER_DESCRIPTION
  "Auth, metadata and data servers of the dfs distributed file system.\nSet up a cluster with dfs cluster init and dfs node join.")
set(CPACK_DEBIAN_DFS-CLIENT_PACKAGE_SECTION net)
set(CPACK_COMPONENT_DFS-CLIENT_DESCRIPTION
  "Command-line client and manual for the dfs distributed file system.\nThe dfs command transfers files and administers the cluster.")
set(CPACK_DEBIAN_DFS-MOUNT_PACKAGE_SECTION net)
set(CPACK_DEBIAN_DFS-MOUNT_PACKAGE_DEPENDS "dfs-client (>= ${PROJECT_VERSION}), fuse3")
set(CPACK_DEBIAN_DFS-MOUNT_PACKAGE_CONTROL_EXTRA
  ${scripts}/mount/preinst ${scripts}/mount/postinst ${scripts}/mount/prerm ${scripts}/mount/postrm)
set(CPACK_COMPONENT_DFS-MOUNT_DESCRIPTION
  "FUSE mount for the dfs distributed file system.")
set(CPACK_DEBIAN_DFS-S3_PACKAGE_SECTION net)
set(CPACK_DEBIAN_DFS-S3_PACKAGE_DEPENDS "dfs-client (>= ${PROJECT_VERSION}), passwd, procps")
set(CPACK_DEBIAN_DFS-S3_PACKAGE_CONTROL_EXTRA ${scripts}/s3/postinst ${scripts}/s3/prerm ${scripts}/s3/postrm)
set(CPACK_COMPONENT_DFS-S3_DESCRIPTION
  "S3 gateway for the dfs distributed file system.\nIt serves directories as buckets, and their files as objects.")
set(CPACK_DEBIAN_DFS-SIM_PACKAGE_SECTION devel)
set(CPACK_COMPONENT_DFS-SIM_DESCRIPTION
  "Deterministic simulator for the dfs distributed file system.\nIt injects the faults of a scenario and checks that no acknowledged write is lost.")
set(CPACK_DEBIAN_DFS-SIM-EXEC_PACKAGE_SECTION devel)
set(CPACK_DEBIAN_DFS-SIM-EXEC_PACKAGE_DEPENDS "dfs-sim (= ${PROJECT_VERSION})")
set(CPACK_COMPONENT_DFS-SIM-EXEC_DESCRIPTION
  "Runs real programs on FUSE mounts of a simulated dfs cluster.\nIt provides the commands dfs-sim exec and dfs-sim replay.")
set(CPACK_DEBIAN_LIBDFS0_PACKAGE_NAME libdfs0)
set(CPACK_DEBIAN_LIBDFS0_PACKAGE_SECTION libs)
set(CPACK_COMPONENT_LIBDFS0_DESCRIPTION
  "Client library for the dfs distributed file system.")
set(CPACK_DEBIAN_LIBDFS-DEV_PACKAGE_NAME libdfs-dev)
set(CPACK_DEBIAN_LIBDFS-DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_LIBDFS-DEV_PACKAGE_DEPENDS "libdfs0 (= ${PROJECT_VERSION})")
set(CPACK_DEBIAN_LIBDFS-DEV_PACKAGE_SUGGESTS "libssl-dev, libuv1-dev, libjansson-dev, libjwt-dev, uuid-dev, libisal-dev")
set(CPACK_COMPONENT_LIBDFS-DEV_DESCRIPTION
  "Header, static library, pkg-config and CMake files for programs that use libdfs.")
include(CPack)
