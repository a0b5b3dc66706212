package backup

import (
	"context"
	"os"
	"sync"

	"golang.org/x/sync/errgroup"

	"trivet/internal/base/crypt"
)

// downloads is the number of concurrent downloads.
const downloads = 4

// Download copies the objects that a read will need into a local directory, still compressed and
// encrypted. An interrupted download resumes with the objects that the directory lacks. The caller
// removes the directory in the end.
type Download struct {
	Size    int64 // bytes of all objects
	Present int64 // bytes of those that are in the directory already
	Unused  int64 // bytes in the objects that only other backups need

	r       *Repository
	index   *index
	dir     folder
	missing []blob
}

// Download plans the download of the whole backup. Reading then deletes each object that it has
// consumed.
func (c *Contents) Download(dir string) *Download {
	return c.r.planDownload(c.index, folder(dir), func(blob uint32) bool { return c.blobs[blob].left > 0 })
}

// Download plans the download of the part.
func (p *ArchivePart) Download(dir string) *Download {
	needed := map[uint32]bool{}
	for _, piece := range p.pieces {
		needed[piece.Blob] = true
	}
	a := p.archive
	return a.r.planDownload(a.index, folder(dir), func(blob uint32) bool { return needed[blob] })
}

func (r *Repository) planDownload(x *index, dir folder, needed func(blob uint32) bool) *Download {
	d, live := &Download{r: r, index: x, dir: dir}, x.live()
	for i, b := range x.Blobs {
		if !needed(uint32(i)) {
			continue
		}
		d.Size, d.Unused = d.Size+b.Size, d.Unused+b.Size-live[i]
		if info, err := os.Stat(dir.path(b.Sum.object())); err == nil && info.Size() == b.Size {
			d.Present += b.Size
		} else {
			d.missing = append(d.missing, b)
		}
	}
	return d
}

// Run fetches the missing objects, and makes later reads use the directory. It must not run
// concurrently with a read. A node that encrypts its files keeps no copy of a plain backup.
func (d *Download) Run(ctx context.Context, progress func(done, of int64)) error {
	if crypt.On() && len(d.index.Keys) == 0 {
		return nil
	}
	var mu sync.Mutex
	group, fetching := errgroup.WithContext(ctx)
	group.SetLimit(downloads)
	for _, b := range d.missing {
		if fetching.Err() != nil {
			break
		}
		group.Go(func() error {
			data, err := getChecked(fetching, d.r.store, b.Sum, maxBlobObject)
			if err == nil {
				err = d.dir.Put(ctx, b.Sum.object(), data)
			}
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			d.Present += b.Size
			progress(d.Present, d.Size)
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	d.index.downloaded = d.dir
	return ctx.Err()
}

// getBlob returns a verified blob, from its downloaded copy if that is intact.
func (r *Repository) getBlob(ctx context.Context, x *index, name sum) ([]byte, error) {
	if x.downloaded != "" {
		if data, err := getChecked(ctx, x.downloaded, name, maxBlobObject); err == nil {
			return data, nil
		}
	}
	return getChecked(ctx, r.store, name, maxBlobObject)
}
