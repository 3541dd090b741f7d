// Drives bin/terraform in the given directory through terraform-exec, and prints what it reports.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/terraform-exec/tfexec"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	ctx, directory := context.Background(), os.Args[1]
	terraform := must(tfexec.NewTerraform(directory, filepath.Join(directory, "bin", "terraform")))
	version, _, err := terraform.Version(ctx, true)
	fmt.Println("version", must(version, err))
	check(terraform.Init(ctx))
	fmt.Println("valid", must(terraform.Validate(ctx)).Valid)

	fmt.Println("changes", must(terraform.Plan(ctx, tfexec.Out("plan.bin"))))
	for _, change := range must(terraform.ShowPlanFile(ctx, "plan.bin")).ResourceChanges {
		fmt.Println(change.Address, change.Change.Actions)
	}
	check(terraform.Apply(ctx, tfexec.DirOrPlan("plan.bin")))
	var names []string
	check(json.Unmarshal(must(terraform.Output(ctx))["names"].Value, &names))
	fmt.Println("output", names)

	check(terraform.Taint(ctx, "terraform_data.a"))
	fmt.Println("tainted", must(terraform.Show(ctx)).Values.RootModule.Resources[0].Tainted)
	check(terraform.Untaint(ctx, "terraform_data.a"))
	check(terraform.Refresh(ctx))
	fmt.Println("changes", must(terraform.Plan(ctx)))
	must(terraform.StatePull(ctx))
	check(terraform.StateMv(ctx, "terraform_data.a", "terraform_data.b"))
	check(terraform.StateRm(ctx, "terraform_data.b"))
	check(terraform.Import(ctx, "terraform_data.a", "id"))
	check(terraform.Destroy(ctx))

	check(terraform.WorkspaceNew(ctx, "dev"))
	workspaces, current, err := terraform.WorkspaceList(ctx)
	fmt.Println("workspaces", must(workspaces, err), current)
	check(terraform.WorkspaceSelect(ctx, "default"))
	check(terraform.WorkspaceDelete(ctx, "dev"))
}
