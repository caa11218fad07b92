"""Reviews the providers at Amazon Bedrock. It asks nothing of AWS's chain of credentials."""

from collections.abc import Iterator

from host.api import Remark
from plugins.gateway.config.aws import NEEDS_BOTOCORE, has_botocore
from plugins.gateway.config.settings import Settings
from plugins.gateway.review.known_models import KnownModels


def review_bedrock(settings: Settings, models: KnownModels) -> Iterator[Remark]:
    """The remarks about a missing botocore. AWS's variables alone refuse nothing, as they may be for other programs."""
    for name, provider in models.targets.providers.items():
        if provider.dialect == "bedrock" and not has_botocore():
            is_wanted = name in settings.providers or bool(models.configured(name))
            yield Remark(("providers", name), NEEDS_BOTOCORE, refuses=is_wanted)
