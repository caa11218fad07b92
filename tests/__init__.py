from tests import without_google

without_google.apply()
