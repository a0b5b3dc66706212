package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/opencontainers/go-digest"
	"github.com/opencontainers/image-spec/specs-go"
	oci "github.com/opencontainers/image-spec/specs-go/v1"
)

// imageUser is the UID that runs in the container: the nonroot user of distroless images.
const imageUser = 65532

// imageName names the loaded image, as the Compose files do.
const imageName = "localhost/trivet"

var schema = specs.Versioned{SchemaVersion: 2}

// These types add Docker's health check to OCI's configuration of an image.
type (
	dockerImage struct {
		oci.Image
		Config dockerConfig `json:"config"`
	}
	dockerConfig struct {
		oci.ImageConfig
		Healthcheck healthcheck
	}
	healthcheck struct {
		Test                  []string
		Interval, StartPeriod time.Duration
	}
)

// savedImage is an entry of manifest.json. Docker's classic image store reads that file instead of the index.
type savedImage struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// runConfig says how the image runs; the Dockerfile repeats it.
var runConfig = dockerConfig{
	ImageConfig: oci.ImageConfig{
		User:       fmt.Sprintf("%d:%[1]d", imageUser),
		Env:        []string{"PATH=/usr/bin", "container=oci", "TRIVET_REQUIRE_VOLUME=1"},
		Volumes:    map[string]struct{}{"/var/lib/trivet": {}},
		Entrypoint: []string{"/usr/bin/trivet"},
		Cmd:        []string{"start"},
	},
	Healthcheck: healthcheck{
		Test:        []string{"CMD", "/usr/bin/trivet", "health"},
		Interval:    10 * time.Second,
		StartPeriod: 5 * time.Minute,
	},
}

// writeImage writes an OCI image layout as a tar file, with one tag for all architectures. Docker's
// classic image store has no such tags: there the first architecture is "latest", and each other one has
// its name as the tag.
func (r *release) writeImage() error {
	layout := tree{}
	all := oci.Index{Versioned: schema, MediaType: oci.MediaTypeImageIndex}
	var saved []savedImage
	for i, arch := range r.archs {
		manifest, err := r.addImage(layout, arch)
		if err != nil {
			return err
		}

		descriptor := addBlob(layout, manifest.MediaType, encode(manifest))
		descriptor.Platform = &oci.Platform{OS: "linux", Architecture: arch}
		all.Manifests = append(all.Manifests, descriptor)

		tag := arch
		if i == 0 {
			tag = "latest"
		}
		saved = append(saved, savedImage{Config: blobPath(manifest.Config.Digest), RepoTags: []string{imageName + ":" + tag},
			Layers: []string{blobPath(manifest.Layers[0].Digest)}})
	}
	layout["manifest.json"] = file{mode: 0o644, data: encode(saved)}

	tagged := addBlob(layout, all.MediaType, encode(all))
	tagged.Annotations = map[string]string{oci.AnnotationRefName: "trivet:" + r.version,
		"io.containerd.image.name": imageName + ":latest"} // for Podman, and Docker's newer image store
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

// imageRoot returns the only layer of the image, as a tar file.
func (r *release) imageRoot(binary []byte) ([]byte, error) {
	return tree{
		"usr/bin/trivet":   {mode: 0o755, data: binary},
		"usr/" + copyright: {mode: 0o644, data: r.shared[copyright]},
		"tmp/":             {mode: 0o1777},
		"var/lib/trivet/":  {mode: 0o770, owner: imageUser},
	}.tar("", r.time)
}

// writeImageParts writes the layer and the configuration of an image around a binary that exists.
func (r *release) writeImageParts(binaryFile string) error {
	binary, err := os.ReadFile(binaryFile)
	if err != nil {
		return err
	}

	licences, err := r.licences()
	if err != nil {
		return err
	}
	r.shared = map[string][]byte{copyright: licences}

	root, err := r.imageRoot(binary)
	if err != nil {
		return err
	}

	if err := r.makeOut(); err != nil {
		return err
	}
	return errors.Join(r.write("root.tar", root), r.write("config.json", encode(runConfig)))
}

func (r *release) addImage(layout tree, arch string) (oci.Manifest, error) {
	root, err := r.imageRoot(r.binaries[arch])
	if err != nil {
		return oci.Manifest{}, err
	}

	image := dockerImage{Config: runConfig}
	image.Created = &r.time
	image.Platform = oci.Platform{OS: "linux", Architecture: arch}
	image.RootFS = oci.RootFS{Type: "layers", DiffIDs: []digest.Digest{digest.FromBytes(root)}}
	image.Config.Labels = map[string]string{oci.AnnotationDescription: description,
		oci.AnnotationVersion: r.version, oci.AnnotationRevision: r.revision}

	return oci.Manifest{Versioned: schema,
		MediaType: oci.MediaTypeImageManifest,
		Config:    addBlob(layout, oci.MediaTypeImageConfig, encode(image)),
		Layers:    []oci.Descriptor{addBlob(layout, oci.MediaTypeImageLayerGzip, gzipped(root))}}, nil
}

func blobPath(sum digest.Digest) string { return "blobs/sha256/" + sum.Encoded() }

func addBlob(layout tree, mediaType string, data []byte) oci.Descriptor {
	sum := digest.FromBytes(data)
	layout[blobPath(sum)] = file{mode: 0o644, data: data}
	return oci.Descriptor{MediaType: mediaType, Digest: sum, Size: int64(len(data))}
}

func encode(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err) // plain structs
	}
	return data
}
