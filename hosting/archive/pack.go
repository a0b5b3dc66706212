package archive

import (
	"archive/zip"
	"fmt"
	"io"
	"io/fs"
)

// rootMark is a hidden entry that marks the archive as having no wrapping folder.
const rootMark = ".root"

// Pack writes the files of a folder as an uncompressed ZIP, without hidden ones.
func Pack(w io.Writer, folder fs.FS) error {
	z := zip.NewWriter(w)
	if _, err := z.CreateHeader(&zip.FileHeader{Name: rootMark}); err != nil {
		return err
	}
	err := fs.WalkDir(folder, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case Hidden(name) && entry.IsDir():
			return fs.SkipDir
		case Hidden(name) || entry.IsDir():
			return nil
		case !entry.Type().IsRegular():
			return fmt.Errorf("%q %w", name, errNotRegular)
		}
		return packFile(z, folder, name)
	})
	if err != nil {
		return err
	}
	return z.Close()
}

func packFile(z *zip.Writer, folder fs.FS, name string) error {
	file, err := folder.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	w, err := z.CreateHeader(&zip.FileHeader{Name: name})
	if err == nil {
		_, err = io.Copy(w, file)
	}
	return err
}
