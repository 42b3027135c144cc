package fsm

import (
	"fmt"

	"github.com/clustervision/luna/inventory"
)

// dispatch applies a command to an open Tx. The first result is the value for the client.
func dispatch(tx *inventory.Tx, e inventory.Envelope) (any, error) {
	if err := checkCluster(tx, e.Command); err != nil {
		return nil, err
	}
	switch c := e.Command.(type) {
	case inventory.InitCluster:
		return nil, initCluster(tx, c)
	case inventory.SetUpCluster:
		return nil, setUpCluster(tx, c)
	case inventory.DeleteCluster:
		return nil, deleteCluster(tx, c)
	case inventory.Apply:
		return applyDocument(tx, c)
	case inventory.Rename:
		return nil, rename(tx, c)
	case inventory.ClaimNode:
		return nil, claimNode(tx, c)
	case inventory.ReinstallNodes:
		return nil, reinstallNodes(tx, c, e.At)
	case inventory.SelectNetboot:
		return nil, selectNetboot(tx, c)
	case inventory.StartNetboot:
		return nil, startNetboot(tx, c)
	case inventory.RecordUpload:
		return nil, recordUpload(tx, c)
	case inventory.UndoChange:
		return nil, undoChange(tx, c)
	case inventory.DeleteVersion:
		return nil, deleteVersion(tx, c)
	case inventory.PromoteVersion:
		return nil, promoteVersion(tx, c)
	case inventory.RollBack:
		return nil, rollBack(tx, c)
	case inventory.PublishVersion:
		return nil, publishVersion(tx, c, e.By)
	case inventory.RecordHolder:
		return nil, recordHolder(tx, c)
	case inventory.RecordStatus:
		return nil, recordStatus(tx, c)
	case inventory.RecordBMCs:
		return nil, recordBMCs(tx, c)
	case inventory.RecordBMCSetup:
		return nil, recordBMCSetup(tx, c)
	case inventory.RecordRedfish:
		recordRedfish(tx, c)
		return nil, nil
	case inventory.RecordTests:
		recordTests(tx, c)
		return nil, nil
	case inventory.RecordRollout:
		return nil, recordRollout(tx, c)
	case inventory.PromoteFiles:
		return nil, tx.PromoteFiles(c)
	case inventory.AcceptCertificates:
		return nil, acceptCertificates(tx, c)
	case inventory.CreateInvite:
		return nil, createInvite(tx, c)
	case inventory.AdmitHead:
		return admitHead(tx, c, e.At)
	case inventory.IssueCredential:
		issueCredential(tx, c.Credential)
		return nil, nil
	case inventory.RevokeCredential:
		return nil, revokeCredential(tx, c.Name)
	case inventory.UpdateHead:
		return nil, updateHead(tx, c)
	case inventory.RemoveHead:
		return nil, removeHead(tx, c)
	case inventory.AssignDuties:
		return nil, assignDuties(tx, c)
	case inventory.ChangeHead:
		return nil, changeHead(tx, c)
	case inventory.AdoptCluster:
		return adoptCluster(tx, c, e.At)
	case inventory.RotateKeys:
		return nil, rotateKeys(tx, c)
	case inventory.Advance:
		tx.Pass(c.Elapsed, c.Held)
		tx.Release(c.Applied)
		tx.ForgetDeleted()
		forgetUploads(tx)
		return nil, nil
	case inventory.ReleaseAddresses:
		releaseAddresses(tx, c)
		freeUnplugged(tx, c.Unplugged)
		return nil, nil
	case inventory.LeaseAddress:
		return leaseAddress(tx, c)
	default:
		panic(fmt.Sprintf("fsm: command %T has no case: upgrade luna on this head", c))
	}
}

// checkCluster returns an error if the command needs a cluster and the cluster does not exist or is deleted. In a
// deleted cluster, commands about heads, keys and credentials still work, because the heads remain connected.
func checkCluster(tx *inventory.Tx, c inventory.Command) error {
	cluster, ok := tx.Cluster()
	switch c.(type) {
	case inventory.InitCluster:
		return nil
	case inventory.SetUpCluster, inventory.CreateInvite, inventory.AdmitHead, inventory.UpdateHead, inventory.RemoveHead,
		inventory.ChangeHead, inventory.AdoptCluster, inventory.RotateKeys, inventory.IssueCredential, inventory.RevokeCredential, inventory.Advance, inventory.AssignDuties, inventory.RecordStatus, inventory.RecordBMCs, inventory.UndoChange:
	default:
		ok = ok && !cluster.Deleted
	}
	if !ok {
		return inventory.NotFound("cluster", "general")
	}
	return nil
}

// set stores v in field, unless v is nil.
func set[T any](field *T, v *T) {
	if v != nil {
		*field = *v
	}
}
