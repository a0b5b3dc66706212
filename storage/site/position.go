package site

import "trivet/storage/engine"

// positionLevel is the feature level from which a deployment records its [Deployment.Position].
const positionLevel = 21

// position selects the [Deployment.Position] of a row of site_deployment. For an earlier one, the first switch to it
// that is still known stands in.
const position = `iif(position, position, ifnull((SELECT min(r.id) FROM site_release r
	WHERE r.site_id = site_deployment.site_id AND r.number = site_deployment.number), 0))`

func recordPosition(t *engine.Tx, deployment int64) error {
	if t.Level < positionLevel {
		return nil
	}

	_, err := t.DB.Exec("UPDATE site_deployment SET position = ? WHERE id = ?", t.FirstID(), deployment)
	return err
}

// positionEarlier fixes the positions of earlier deployments, so that a rollback to one does not make it newer.
func positionEarlier(t *engine.Tx, e engine.LevelRaised) error {
	if e.Level != positionLevel {
		return nil
	}

	_, err := t.DB.Exec("UPDATE site_deployment SET position = max(1, " + position + ") WHERE site_id <> 0")
	return err
}
