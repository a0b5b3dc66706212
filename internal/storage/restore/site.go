package restore

import "trivet/storage"

// PathDeployment is the control socket's route for a [Deployment] in JSON, directly followed by a
// tar archive of its files.
const PathDeployment = "/site/restore"

// Deployment describes what an environment served.
type Deployment struct {
	Site, Environment string
	Files             map[string]storage.SiteFile
	Trusted           bool               // an administrator made it
	Values            *storage.AppChange // nil leaves the application's settings unchanged
}
