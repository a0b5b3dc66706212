package storage

import "trivet/storage/site"

// Types re-exported from package [site], where they are documented.
type (
	SiteCatalogue   = site.Catalogue
	Site            = site.Site
	SiteChange      = site.Change
	SiteEnvironment = site.Environment
	SiteDeployment  = site.Deployment
	SiteDraft       = site.Draft
	SiteFile        = site.File
	SiteRole        = site.Role
	SiteToken       = site.Token
)

// Constants re-exported from package [site], where they are documented.
const (
	Production   = site.Production
	Staging      = site.Staging
	Development  = site.Development
	SiteViewer   = site.Viewer
	SiteDeployer = site.Deployer
	SiteOwner    = site.Owner
)
