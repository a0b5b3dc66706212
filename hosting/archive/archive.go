package archive

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// The limits of an archive, unpacked.
const (
	MaxFiles     = 20_000
	MaxBytes     = 1 << 30
	MaxFileBytes = 100 << 20
	maxName      = 500
	// maxDirectory bounds the list of entries, which is held in memory.
	maxDirectory = 16 << 20
)

// Archive is a ZIP file whose entries have all been validated and read once.
type Archive struct {
	fs.FS
	Paths []string // sorted paths of the archive's files, without hidden ones
}

// Open validates a ZIP file. If all files are in one folder that contains a site, that folder
// becomes the root.
// Paths with "..", duplicates and wrong sizes are refused.
func Open(r io.ReaderAt, size int64) (*Archive, error) {
	metered := &meter{r, maxDirectory}
	z, err := zip.NewReader(metered, size)
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) { // the entry is named by check below
		return nil, fmt.Errorf("read the ZIP: %w", err)
	}
	metered.left = 2*size + maxDirectory // overlapping entries would exceed this
	c := checker{seen: map[string]string{}}
	for _, f := range z.File {
		if err := c.check(f); err != nil {
			return nil, fmt.Errorf("%.200q %w", f.Name, err)
		}
	}
	if len(c.paths) == 0 {
		return nil, errors.New("the archive has no files")
	}
	if z, err = zip.NewReader(r, size); err != nil {
		return nil, err
	}
	slices.Sort(c.paths)
	return unwrap(&Archive{z, c.paths})
}

// meter is a reader that fails after a limited number of bytes.
type meter struct {
	r    io.ReaderAt
	left int64
}

func (m *meter) ReadAt(p []byte, offset int64) (int, error) {
	if m.left < 0 {
		return 0, fmt.Errorf("more than %d entries, or they overlap", MaxFiles)
	}
	n, err := m.r.ReadAt(p, offset)
	m.left -= int64(n)
	return n, err
}

type checker struct {
	seen  map[string]string // spellings by folded name; those of folders end in a slash
	paths []string
	bytes uint64
}

func (c *checker) check(f *zip.File) error {
	written := strings.TrimPrefix(f.Name, "./") // bsdtar writes this prefix
	name, folder := strings.CutSuffix(written, "/")
	switch {
	case f.Name == "./":
		return nil
	case !fs.ValidPath(name) || name == "." || strings.HasPrefix(name[1:], ":"):
		return errors.New("is absolute, has a segment .. or ., or is not UTF-8")
	case strings.Contains(name, `\`) || strings.ContainsFunc(name, unicode.IsControl):
		return errors.New("has a backslash or a control character in its name")
	case len(name) > maxName:
		return fmt.Errorf("has a name of more than %d bytes", maxName)
	case f.Mode().Type() != 0 && !(folder && f.Mode().Type() == fs.ModeDir):
		return errNotRegular
	case Hidden(name):
		return nil
	}
	if err := c.claim(written); err != nil || folder {
		return err
	}
	c.paths, c.bytes = append(c.paths, name), c.bytes+f.UncompressedSize64
	switch {
	case f.UncompressedSize64 > MaxFileBytes:
		return fmt.Errorf("is larger than %d MiB", MaxFileBytes>>20)
	case len(c.paths) > MaxFiles || len(c.seen) > 3*MaxFiles || c.bytes > MaxBytes:
		return fmt.Errorf("is beyond the limit of %d files and %d GiB", MaxFiles, MaxBytes>>30)
	}
	return verify(f)
}

var errNotRegular = errors.New("is a link or a device; replace it with a regular file")

// claim registers a name and its parent folders. They must be distinct from all others even on a
// file system that folds case or Unicode form.
func (c *checker) claim(name string) error {
	for name != "" {
		bare, folder := strings.CutSuffix(name, "/")
		key := strings.ToLower(norm.NFC.String(bare))
		switch other, taken := c.seen[key]; {
		case !taken:
			c.seen[key] = name
		case other == name && folder:
			return nil
		case strings.TrimSuffix(other, "/") == bare:
			return fmt.Errorf("makes %q appear twice", bare)
		default:
			return fmt.Errorf("differs from %q by case or Unicode form only", other)
		}
		name, _ = path.Split(bare)
	}
	return nil
}

// verify reads an entry to check its size and checksum. Package zip stops at the declared size.
func verify(f *zip.File) error {
	r, err := f.Open()
	if err == nil {
		defer r.Close()
		_, err = io.Copy(io.Discard, r)
	}
	if err != nil {
		return fmt.Errorf("does not have the %d bytes that it declares: %w",
			f.UncompressedSize64, err)
	}
	return nil
}

// Hidden reports whether a path is excluded from a site: dot files such as .git and .env, and
// archiver metadata.
func Hidden(name string) bool {
	for segment := range strings.SplitSeq(name, "/") {
		if strings.HasPrefix(segment, ".") && segment != ".well-known" || segment == "__MACOSX" {
			return true
		}
	}
	return false
}

// unwrap descends into the single folder that file managers wrap around compressed files.
func unwrap(a *Archive) (_ *Archive, err error) {
	top, _, _ := strings.Cut(a.Paths[0], "/")
	inner, isSite := &Archive{}, false
	for _, p := range a.Paths {
		p, within := strings.CutPrefix(p, top+"/")
		if !within {
			return a, nil
		}
		inner.Paths = append(inner.Paths, p)
		isSite = isSite || slices.Contains(siteMarks, p)
	}
	if _, err := fs.Stat(a, rootMark); err == nil || !isSite || top == "public" {
		return a, nil
	}
	inner.FS, err = fs.Sub(a.FS, top)
	return inner, err
}

var siteMarks = []string{"index.html", "public/index.html", "site.toml", "app.ts", "app.js",
	"wrangler.toml", "wrangler.json", "wrangler.jsonc", "_worker.js", "_worker.js/index.js"}
