package main

import (
	"encoding/json"
	"fmt"

	"github.com/opencontainers/go-digest"
	"github.com/opencontainers/image-spec/specs-go"
	oci "github.com/opencontainers/image-spec/specs-go/v1"
)

// imageUser is the UID that runs in the container: the nonroot user of distroless images.
const imageUser = 65532

var schema = specs.Versioned{SchemaVersion: 2}

// writeImage writes an OCI image layout as a tar file, with one tag for all architectures.
func (r *release) writeImage() error {
	layout := tree{}
	all := oci.Index{Versioned: schema, MediaType: oci.MediaTypeImageIndex}
	for _, arch := range r.archs {
		manifest, err := r.addImage(layout, arch)
		if err != nil {
			return err
		}
		all.Manifests = append(all.Manifests, manifest)
	}
	tagged := addBlob(layout, all.MediaType, encode(all))
	tagged.Annotations = map[string]string{oci.AnnotationRefName: "trivet:" + r.version}
	layout[oci.ImageIndexFile] = file{mode: 0o644,
		data: encode(oci.Index{Versioned: schema, Manifests: []oci.Descriptor{tagged}})}
	layout[oci.ImageLayoutFile] = file{mode: 0o644,
		data: encode(oci.ImageLayout{Version: oci.ImageLayoutVersion})}
	archive, err := layout.tar("", r.time)
	if err != nil {
		return err
	}
	return r.write("trivet-"+r.version+".oci.tar", archive)
}

func (r *release) addImage(layout tree, arch string) (oci.Descriptor, error) {
	root, err := tree{
		"usr/bin/trivet":   {mode: 0o755, data: r.binaries[arch]},
		"usr/" + copyright: {mode: 0o644, data: r.shared[copyright]},
		"tmp/":             {mode: 0o1777},
		"var/lib/trivet/":  {mode: 0o700, owner: imageUser},
	}.tar("", r.time)
	if err != nil {
		return oci.Descriptor{}, err
	}
	image := oci.Image{Created: &r.time, Platform: oci.Platform{OS: "linux", Architecture: arch},
		RootFS: oci.RootFS{Type: "layers", DiffIDs: []digest.Digest{digest.FromBytes(root)}},
		Config: oci.ImageConfig{User: fmt.Sprintf("%d:%[1]d", imageUser),
			Entrypoint: []string{"/usr/bin/trivet"}, Cmd: []string{"serve"},
			Volumes: map[string]struct{}{"/var/lib/trivet": {}},
			Labels: map[string]string{oci.AnnotationDescription: description,
				oci.AnnotationVersion: r.version, oci.AnnotationRevision: r.revision}}}
	manifest := addBlob(layout, oci.MediaTypeImageManifest, encode(oci.Manifest{Versioned: schema,
		MediaType: oci.MediaTypeImageManifest,
		Config:    addBlob(layout, oci.MediaTypeImageConfig, encode(image)),
		Layers:    []oci.Descriptor{addBlob(layout, oci.MediaTypeImageLayerGzip, gzipped(root))}}))
	manifest.Platform = &image.Platform
	return manifest, nil
}

func addBlob(layout tree, mediaType string, data []byte) oci.Descriptor {
	sum := digest.FromBytes(data)
	layout["blobs/sha256/"+sum.Encoded()] = file{mode: 0o644, data: data}
	return oci.Descriptor{MediaType: mediaType, Digest: sum, Size: int64(len(data))}
}

func encode(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err) // plain structs
	}
	return data
}
