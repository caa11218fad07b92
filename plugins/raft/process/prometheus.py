"""The names of Prometheus' library, which a node imports only after its start."""

from typing import TYPE_CHECKING

from host.api import lazy_names

if TYPE_CHECKING:
    from prometheus_client import CollectorRegistry as CollectorRegistry
    from prometheus_client import ProcessCollector as ProcessCollector
    from prometheus_client import generate_latest as generate_latest
    from prometheus_client.core import CounterMetricFamily as CounterMetricFamily
    from prometheus_client.core import GaugeMetricFamily as GaugeMetricFamily
    from prometheus_client.core import HistogramMetricFamily as HistogramMetricFamily
    from prometheus_client.utils import floatToGoString as floatToGoString
else:
    __getattr__, __dir__ = lazy_names(
        globals(),
        {
            "prometheus_client": "CollectorRegistry ProcessCollector generate_latest",
            "prometheus_client.core": "CounterMetricFamily GaugeMetricFamily HistogramMetricFamily",
            "prometheus_client.utils": "floatToGoString",
        },
    )
