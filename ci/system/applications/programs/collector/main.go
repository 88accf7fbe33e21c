// The OpenTelemetry Collector with its Kafka exporter and receiver.
package main

import (
	"log"

	"github.com/open-telemetry/opentelemetry-collector-contrib/exporter/kafkaexporter"
	"github.com/open-telemetry/opentelemetry-collector-contrib/receiver/kafkareceiver"
	"go.opentelemetry.io/collector/component"
	"go.opentelemetry.io/collector/confmap"
	"go.opentelemetry.io/collector/confmap/provider/fileprovider"
	"go.opentelemetry.io/collector/otelcol"
	"go.opentelemetry.io/collector/service/telemetry"
)

func main() {
	factories := func() (f otelcol.Factories, err error) {
		// The collector exports no telemetry of its own.
		f.Telemetry = telemetry.NewFactory(func() component.Config { return &struct{}{} })
		if f.Receivers, err = otelcol.MakeFactoryMap(kafkareceiver.NewFactory()); err == nil {
			f.Exporters, err = otelcol.MakeFactoryMap(kafkaexporter.NewFactory())
		}
		return
	}
	resolver := confmap.ResolverSettings{DefaultScheme: "file", ProviderFactories: []confmap.ProviderFactory{fileprovider.NewFactory()}}
	settings := otelcol.CollectorSettings{Factories: factories, ConfigProviderSettings: otelcol.ConfigProviderSettings{ResolverSettings: resolver}}
	if err := otelcol.NewCommand(settings).Execute(); err != nil {
		log.Fatal(err)
	}
}
