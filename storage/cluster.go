package storage

import "trivet/storage/cluster"

// Types re-exported from package [cluster], where they are documented.
type (
	CertificateFile = cluster.CertificateFile
	CertificateLock = cluster.CertificateLock
)
