# Writes the header OUT, with the commit of the checkout SOURCE for --version. Leaves it alone when the commit is the same.
if(EXISTS ${SOURCE}/.git) # an unpacked archive may lie in another project's checkout
  execute_process(COMMAND git -C ${SOURCE} rev-parse --short=10 HEAD OUTPUT_VARIABLE commit
                  OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
if(commit)
  set(commit " (${commit})") # a source package has none
endif()
file(CONFIGURE OUTPUT ${OUT} CONTENT "/* Made by ci/commit.cmake. */\n#define DFS_COMMIT \"${commit}\"\n")
