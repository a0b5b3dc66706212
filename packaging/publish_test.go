package main

import (
	"errors"
	"path/filepath"
	"testing"
)

// publisher prepares a clone, and defines the commands publish and refused. A mock of gh keeps each
// release in a folder of releases, and an OCI layout stands for the registry.
const publisher = `
cat >CHANGELOG.md <<'END'
## Unreleased
Later.
## 1.2.3 (commit abcdef0, feature level 1)
### New
[A page](docs/query.md#top), [a section](#new) and [a site](https://example.org/).
## 1.2.2 (commit 0123456, feature level 1)
Earlier.
END
export GIT_CONFIG_GLOBAL=/dev/null RELEASES=$PWD/releases PATH=$PWD/bin:$PATH
git init -q; git -c user.name=Ann -c user.email=ann@example.org commit -q --allow-empty -m first

mkdir releases
cat >bin/gh <<'END'
#!/bin/sh -e
case "$1 $2" in
"$FAILING") echo 'gh has failed' >&2; exit 1 ;;
'repo view') echo https://git.example/trivet ;;
'release list') ls $RELEASES ;;
'release create')
	mkdir $RELEASES/$3; cat >$RELEASES/../notes; echo "$*" >$RELEASES/../arguments
	for file; do [ ! -f "$file" ] || cp $file $RELEASES/$3; done ;;
*) exit 2 ;;
esac
END
chmod +x bin/gh

publish() { "$PUBLISH" ${1:-1.2.3} ${2:-abcdef0123} oci:$PWD/registry; }
refused() {
	if publish $2 $3 2>error; then exit 1; fi
	cat error; grep -qF "$1" error
}
`

const nothingPublished = `; rmdir releases; test ! -e registry`

func TestPublish(t *testing.T) {
	needPrograms(t, "git", "skopeo")
	script, err := filepath.Abs("publish")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PUBLISH", script)

	for name, steps := range map[string]string{
		"the files": `publish; diff -r bin/package releases/v1.2.3`,
		"the image": `publish
			for arch in amd64 arm64; do
				test $(skopeo --override-arch $arch inspect -f '{{.Architecture}}' oci:registry:1.2.3) = $arch
			done`,
		"the notes": `publish; cat notes; at=https://git.example/trivet/blob/$(git rev-parse HEAD)
			grep -xF "[A page]($at/docs/query.md#top), [a section]($at/CHANGELOG.md#new) and [a site](https://example.org/)." notes
			! grep -E 'Later|Earlier' notes`,

		"the newest version": `publish; grep -e --latest=true arguments`,
		"an older version": `sed -i 's/Unreleased/1.3.0 (commit 7654321)/' CHANGELOG.md
			publish; grep -e --latest=false arguments`,

		"after a failure": `(export FAILING='release create'; refused 'gh has failed')
			publish; diff -r bin/package releases/v1.2.3`,
		"a second time": `publish; rm -r registry; refused 'published already'; test ! -e registry`,

		"another commit":    `refused 'has no section' 1.2.3 0123456789` + nothingPublished,
		"a short commit":    `refused 'is no commit' 1.2.3 abc` + nothingPublished,
		"another version":   `refused 'has no trivet-1.2.2.oci.tar' 1.2.2 0123456789` + nothingPublished,
		"a damaged file":    `truncate -s 1 bin/package/*.deb; refused 'differs from its checksums'` + nothingPublished,
		"GitHub is failing": `export FAILING='release list'; refused 'gh has failed'` + nothingPublished,
	} {
		t.Run(name, func(t *testing.T) {
			clone := t.TempDir()
			writeEmptyRelease(t, filepath.Join(clone, "bin", "package"))
			shell(t, clone, publisher+steps)
		})
	}
}

// writeEmptyRelease writes the files of the release 1.2.3, around empty binaries.
func writeEmptyRelease(t *testing.T, out string) {
	r := release{source: "..", work: t.TempDir(), out: out, version: "1.2.3", archs: []string{"amd64", "arm64"}}
	err := errors.Join(r.makeOut(), r.writeArchives(), r.writePackages(), r.writeImage(), r.writeChecksums())
	if err != nil {
		t.Fatal(err)
	}
}
