package backup

import (
	"context"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

// Versioning says whether a bucket keeps what is deleted from it.
type Versioning struct {
	Enabled bool `json:"enabled"`
	Days    int  `json:"days,omitempty"` // after which old versions expire; 0 if no such rule is visible
}

// Unbounded reports whether old versions stay for ever, as far as the credentials can tell.
func (v Versioning) Unbounded() bool { return v.Enabled && v.Days == 0 }

// Versioning asks the bucket. If the credentials may not read its settings, it looks at an object.
func (r *Repository) Versioning(ctx context.Context) Versioning {
	b, ok := r.store.(*bucket)
	if !ok || !b.isVersioned(ctx) {
		return Versioning{}
	}
	return Versioning{Enabled: true, Days: b.versionDays(ctx)}
}

func (b *bucket) isVersioned(ctx context.Context) bool {
	if config, err := b.client.GetBucketVersioning(ctx, b.name); err == nil {
		return config.Enabled() || config.Suspended() // a suspended bucket keeps the versions that it has
	}
	for o := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.key(writerPrefix), Recursive: true}) {
		if info, err := b.client.StatObject(ctx, b.name, o.Key, minio.StatObjectOptions{}); err == nil {
			return info.VersionID != "" && info.VersionID != "null"
		}
	}
	return false
}

// versionDays returns the expiry of a rule that covers all old versions below the prefix, or 0.
func (b *bucket) versionDays(ctx context.Context) int {
	config, err := b.client.GetBucketLifecycle(ctx, b.name)
	if err != nil {
		return 0
	}
	for _, rule := range config.Rules {
		filter, expiry := rule.RuleFilter, rule.NoncurrentVersionExpiration
		covers := strings.HasPrefix(b.key(""), rule.Prefix+filter.Prefix)
		filter.Prefix = ""
		if rule.Status == "Enabled" && covers && filter.IsNull() && expiry.NoncurrentDays > 0 && expiry.NewerNoncurrentVersions == 0 {
			return int(expiry.NoncurrentDays)
		}
	}
	return 0
}

// OldestVersion returns when the oldest deleted blob or segment that a bucket still keeps was
// written, or the zero time.
func (r *Repository) OldestVersion(ctx context.Context) (oldest time.Time, _ error) {
	b, ok := r.store.(*bucket)
	if !ok {
		return oldest, nil
	}
	for _, prefix := range []string{dataPrefix, logPrefix} {
		options := minio.ListObjectsOptions{Prefix: b.key(prefix), Recursive: true, WithVersions: true}
		for o := range b.client.ListObjectsIter(ctx, b.name, options) {
			if o.Err != nil {
				return oldest, b.explain(o.Err)
			}
			if !o.IsLatest && !o.IsDeleteMarker && (oldest.IsZero() || o.LastModified.Before(oldest)) {
				oldest = o.LastModified
			}
		}
	}
	return oldest, ctx.Err()
}
