# Shared by the scripts of ci/: sourced, never run.

# Files of the project at ROOT, one a line: those that git tracks or would track, or all of them without git.
project_files() { # ROOT
    (
        cd "$1" || exit 2
        git -c core.quotePath=false ls-files --cached --others --exclude-standard 2>/dev/null ||
            find . -type f -not -path './build/*' -not -path './reports/*' -not -path './.git/*' | sed 's|^\./||'
    ) | sort -u | while IFS= read -r file; do
        [ -f "$1/$file" ] && [ ! -L "$1/$file" ] && printf '%s\n' "$file"
    done
}

# Only the C sources and headers among them.
project_c_files() { # ROOT
    project_files "$1" | grep -E '\.[ch]$'
}

# Makes a temporary directory, $scratch, which is removed when the script ends.
make_scratch() {
    scratch=$(mktemp -d) || exit 2
    trap 'rm -rf "$scratch"' EXIT
}
