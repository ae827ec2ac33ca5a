#!/bin/sh
# Runs a compiler command through ccache. ci/build makes it the compiler's launcher.
#
# A precompiled header needs care, or ccache returns the result of another edit. The old one is removed, because it
# would be hashed in place of its sources. The sources are hashed unprocessed, because the preprocessor's output lacks
# their macros. Clang must not record their mtimes, because it would then reject a result from another checkout.
previous=
for word; do
    case "$previous $word" in
    "-o "*.gch | "-o "*.pch)
        rm -f "$word"
        export CCACHE_DEPEND=1 CCACHE_NAMESPACE=precompiled
        [ "${word##*.}" = gch ] || set -- "$@" -Xclang -fno-pch-timestamp
        ;;
    "-c "*/embedded.c) exec "$@" ;; # ccache 4.7 would not notice a change of the files that it names in #embed
    esac
    previous=$word
done
CCACHE_SLOPPINESS=pch_defines,time_macros exec ccache "$@"
