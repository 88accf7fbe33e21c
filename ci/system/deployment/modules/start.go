// Runs a command against a container of Testcontainers for Go.
package main

import (
	"context"
	"log"
	"os"
	"os/exec"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/modules/kafka"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	container, err := kafka.Run(ctx, "highwater")
	check(err)
	brokers, err := container.Brokers(ctx)
	check(err)
	command := exec.Command(os.Args[1], os.Args[2:]...)
	command.Env = append(os.Environ(), "HIGHWATER_BOOTSTRAP="+brokers[0])
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	check(command.Run())
	check(container.Terminate(ctx, testcontainers.StopTimeout(0)))
}
